package cluster_test

import (
	"context"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/hooks"
)

// identityRecorder reports the account of the first watch.
type identityRecorder struct {
	client.WithWatch

	seen chan *account.Account
}

func (r identityRecorder) Watch(ctx context.Context, list client.ObjectList, opts ...client.ListOption) (watch.Interface, error) {
	select {
	case r.seen <- account.From(ctx):
	default:
	}
	return r.WithWatch.Watch(ctx, list, opts...)
}

func TestHookIsWatchedAsTheAddon(t *testing.T) {
	t.Parallel()
	w := newHookWorld(t)
	h, seen := w.job("migrate"), make(chan *account.Account, 1)
	w.Client = identityRecorder{w.Client, seen}
	ref := &addons.ServiceAccountRef{Namespace: w.namespace, Name: "default"}
	ctx := account.With(t.Context(), &addons.Addon{Spec: addons.AddonSpec{ServiceAccountRef: ref}})
	ended := make(chan error, 1)
	go func() {
		_, err := w.Run(ctx, hooks.Ran{Hook: h, Run: "1"}, time.Minute, func(string) {})
		ended <- err
	}()
	select {
	case got := <-seen:
		if want := account.From(ctx); got != want {
			t.Errorf("the watch runs as %v, want %v", got, want)
		}
	case err := <-ended:
		t.Fatalf("Run = %v before it watched the Job", err)
	}
	w.status(h, completed)
	w.must(<-ended)
}

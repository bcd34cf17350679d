package pool

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func TestPollLeavesAChangeForTheStarterToSignal(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), crawl.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}

	for pollAfter, want := range map[time.Duration]bool{0: true, time.Second: false} {
		pool := managed(1, 1, 0, "").pool
		pool.Name = "demo"
		c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(pool).WithStatusSubresource(pool).Build()
		a := &Activities{Options: Options{Client: c, Cache: c, Clock: clock.RealClock{}}}
		ref := wire.PoolRef{Namespace: pool.Namespace, Name: pool.Name, UID: string(pool.UID)}

		_, err := a.check(t.Context(), wire.PoolPlanRequest{Pool: ref, PollAfter: pollAfter})
		if err := errors.Join(err, c.Get(t.Context(), client.ObjectKeyFromObject(pool), pool)); err != nil {
			t.Fatal(err)
		}

		if observed := pool.Status.ObservedInputs != ""; observed != want {
			t.Errorf("with PollAfter %s: inputs observed = %t, want %t", pollAfter, observed, want)
		}
	}
}

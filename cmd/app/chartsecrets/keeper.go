package chartsecrets

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
)

const (
	retryInterval = 2 * time.Second
	// resyncInterval limits how long a change to a Secret that is not watched goes unnoticed.
	resyncInterval = time.Minute
)

// Keeper maintains the generated Secrets of one release. Several may run at once.
type Keeper struct {
	Kube     corev1client.CoreV1Interface
	Settings *settingstore.Store
	// Prefix starts the name of each Secret.
	Namespace, Release, Prefix string
	// Components select the Secrets, and must have passed Check.
	Components []string
	// TemporalFile, if set, receives the certificate for Temporal. The starter cannot mount a Secret that it creates.
	TemporalFile string
	Log          *slog.Logger
}

// Run maintains the Secrets until ctx is canceled. It calls ready whenever all of them are complete.
func (k *Keeper) Run(ctx context.Context, ready func()) {
	changed := make(chan struct{}, 1)

	var watches sync.WaitGroup
	defer watches.Wait()

	watched := slices.Clone(k.Components)
	if slices.Contains(watched, componentTokens) {
		watched = append(watched, componentReadToken)
	}

	for _, component := range watched {
		watches.Go(func() { k.watch(ctx, component, changed) })
	}

	for ctx.Err() == nil {
		pause := resyncInterval

		if err := k.Reconcile(ctx); err != nil {
			k.Log.Warn("cannot update the generated Secrets; retrying", "error", err)

			pause = retryInterval
		} else {
			ready()
		}

		select {
		case <-changed:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// Reconcile generates each missing credential, and replaces each retired one with the current one. It adopts any other
// value, such as that of a restored backup.
func (k *Keeper) Reconcile(ctx context.Context) (err error) {
	for _, component := range k.Components {
		err = errors.Join(err, k.reconcile(ctx, component))
	}

	return err
}

func (k *Keeper) reconcile(ctx context.Context, component string) error {
	// The state is read first and written last. If another replica rotates a credential in between, that write fails,
	// instead of retiring the newer value.
	recorded, err := k.read(ctx, componentState, corev1.SecretTypeOpaque)
	if err != nil {
		return err
	}

	s, err := k.read(ctx, component, layouts[component].secretType)
	if err != nil {
		return err
	}

	// A key may have been removed before any Keeper ran. Only the tokens file then knows the token that it had.
	listed := listedHashes(s.Data[keyTokensFile])

	for _, c := range layouts[component].credentials {
		wasRetired, err := state(recorded.Data).complete(component, c, s.Data)
		if err != nil {
			return err
		}

		if wasRetired {
			k.Log.Warn("a Secret has a retired credential; restoring the current one", "secret", s.Name, "key", c.keys[0])
		}

		state(recorded.Data).record(component, c, s.Data, listed[c.keys[0]])
	}

	if err := k.write(ctx, s); err != nil {
		return err
	}

	if err := k.write(ctx, recorded); err != nil {
		return err
	}

	switch {
	case component == componentTokens:
		return k.publishTokens(ctx, s, state(recorded.Data).retired(component))
	case component == componentTemporal && k.TemporalFile != "":
		return fileutil.WriteAtomic(k.TemporalFile, s.Data[keyTemporal], 0o600)
	}

	return nil
}

// watch signals each change to the Secret of a component, until ctx is canceled.
func (k *Keeper) watch(ctx context.Context, component string, changed chan<- struct{}) {
	signal := func(any) {
		select {
		case changed <- struct{}{}:
		default:
		}
	}

	// The selector lets RBAC limit the watch to this name.
	selector := fields.OneTermEqualSelector("metadata.name", k.name(component))

	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(k.Kube.RESTClient(), "secrets", k.Namespace, selector),
		ObjectType:    &corev1.Secret{},
		Handler:       cache.ResourceEventHandlerFuncs{AddFunc: signal, DeleteFunc: signal, UpdateFunc: func(_, s any) { signal(s) }},
	})

	informer.RunWithContext(ctx)
}

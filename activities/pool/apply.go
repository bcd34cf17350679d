package pool

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/events"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/wire"
)

const (
	concurrentWrites = 8
	writeTimeout     = 30 * time.Second
)

// change is one write to the API server, which the function `do` performs. If `object` uses generateName, it has
// no name until `do` has run.
type change struct {
	object client.Object
	do     func(context.Context) error
}

// changes returns the next batch of changes for step, which is an activity name.
func (a *Activities) changes(p *plan, step string) []change {
	write := func(m member) change {
		return change{m.proxy, func(ctx context.Context) error { return a.write(ctx, m) }}
	}
	remove := func(o client.Object) change {
		return change{o, func(ctx context.Context) error { return a.remove(ctx, o) }}
	}
	switch step {
	case wire.ActivityCreateMembers:
		return batch(p.create, p.batch, write)
	case wire.ActivityUpdateMembers:
		return batch(p.update, p.batch, write)
	case wire.ActivityDrainMembers:
		return batch(p.retire, p.batch, func(m *crawl.Proxy) change {
			return change{m, func(ctx context.Context) error { return a.retire(ctx, m, p.whyRetired(m)) }}
		})
	case wire.ActivityDeleteMembers:
		return batch(p.remove, p.batch, func(m *crawl.Proxy) change { return remove(m) })
	case wire.ActivityDeleteLogins:
		return batch(p.unusedSecrets, p.batch, func(s *corev1.Secret) change { return remove(s) })
	}
	return nil
}

func batch[T member | *crawl.Proxy | *corev1.Secret](items []T, size int, changeOf func(T) change) (changes []change) {
	for _, item := range items[:min(len(items), size)] {
		changes = append(changes, changeOf(item))
	}
	return changes
}

// apply makes the changes. One failure does not stop the others.
func (a *Activities) apply(ctx context.Context, pool *crawl.ProxyPool, step wire.PoolStep, changes []change) (result wire.PoolStepResult) {
	errs := make([]error, len(changes))
	var writers errgroup.Group
	writers.SetLimit(concurrentWrites)
	for i, c := range changes {
		writers.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, writeTimeout)
			defer cancel()
			errs[i] = c.do(ctx)
			return nil
		})
	}
	_ = writers.Wait()
	for i, err := range errs {
		if err != nil {
			result.Failed, result.Error = result.Failed+1, cmp.Or(result.Error, text.Middle(err.Error(), maxMessageBytes))
		} else if result.Count++; result.Count <= maxNames {
			result.Names = append(result.Names, changes[i].object.GetName())
		}
	}
	slices.Sort(result.Names)
	if result.Count > 0 && step.Activity != wire.ActivityDeleteLogins {
		a.Events.Record("", pool, events.Normal("MembersChanged", step.Cause+": "+wire.NameList(result.Names, result.Count)))
	}
	return result
}

// write creates or updates a member (one of the pool's Proxies). It writes the Secret with the member's
// credentials first, so that the first health probe can log in to the proxy.
func (a *Activities) write(ctx context.Context, m member) error {
	if m.secret != nil {
		var stored corev1.Secret
		if err := a.upsert(ctx, m.secret, &stored, func() { stored.Data = m.secret.Data }); err != nil {
			return fmt.Errorf("write Secret %s: %w", m.secret.Name, err)
		}
	}
	var stored crawl.Proxy
	if err := a.upsert(ctx, m.proxy, &stored, func() {
		stored.Spec = m.proxy.Spec
		delete(stored.Annotations, crawl.AnnotationRetiredAt)
	}); err != nil {
		return fmt.Errorf("create or update a pool member: %w", err)
	}
	return nil
}

// upsert creates the object `want`. If the object already exists, upsert reads it into `stored`, calls edit to
// modify that copy, and patches the difference.
func (a *Activities) upsert(ctx context.Context, want, stored client.Object, edit func()) error {
	if want.GetUID() == "" {
		if err := a.Client.Create(ctx, want); !apierrors.IsAlreadyExists(err) {
			return err
		}
	}
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error { return a.update(ctx, want, stored, edit) })
}

// update reads the object into `stored`, calls edit, copies the labels and owner references of `want`, and patches
// the difference. It fails if the object does not have the pool's label.
//
// It skips an object that is being deleted, to protect the members' instances (such as VMs) after a restore from a
// backup. The restored pool has a new UID, so the garbage collector deletes the members that refer to the old one.
// Their owner references must stay stale: that is how their workflows know to retain the instances.
func (a *Activities) update(ctx context.Context, want, stored client.Object, edit func()) error {
	if err := a.Client.Get(ctx, client.ObjectKeyFromObject(want), stored); err != nil || deleting(stored) || unreadable.Is(stored) {
		return err
	}
	if stored.GetLabels()[crawl.LabelPool] != want.GetLabels()[crawl.LabelPool] {
		return fmt.Errorf("%s already exists and does not belong to the pool", want.GetName())
	}
	before, _ := stored.DeepCopyObject().(client.Object)
	edit()
	maps.Copy(stored.GetLabels(), want.GetLabels())
	stored.SetOwnerReferences(want.GetOwnerReferences())
	if metav1.GetControllerOfNoCopy(before) != nil && !equality.Semantic.DeepEqual(before.GetOwnerReferences(), want.GetOwnerReferences()) {
		return a.Client.Patch(ctx, stored, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	}
	return a.Client.Patch(ctx, stored, client.MergeFrom(before))
}

// whyRetired returns why a Managed member is among p.retire.
func (p *plan) whyRetired(m *crawl.Proxy) string {
	if slices.Contains(p.current, m) {
		return fmt.Sprintf("its pool was scaled down to %d", p.desired)
	}

	if m.Expired() {
		return "its instance was older than replacement.maxAge"
	}

	return "its pool's template changed"
}

func (a *Activities) retire(ctx context.Context, m *crawl.Proxy, why string) error {
	retired := m.DeepCopy()
	metav1.SetMetaDataAnnotation(&retired.ObjectMeta, crawl.AnnotationRetiredAt, a.Clock.Now().UTC().Format(time.RFC3339))

	if m.Spec.Mode != crawl.ModeExternal {
		retired.Annotations[wire.AnnotationRetiredBecause] = why
	}

	if err := a.Client.Patch(ctx, retired, client.MergeFrom(m)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("drain Proxy %s: %w", m.Name, err)
	}
	return nil
}

func (a *Activities) remove(ctx context.Context, o client.Object) error {
	uid := o.GetUID()
	if err := a.Client.Delete(ctx, o, client.Preconditions{UID: &uid}); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("delete %s: %w", o.GetName(), err)
	}
	return nil
}

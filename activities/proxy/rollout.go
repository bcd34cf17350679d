package proxy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"go.temporal.io/sdk/activity"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// +kubebuilder:rbac:groups=crawl.example.com,resources=providerhealth,verbs=get;create;patch

const (
	// annotationTurns is an annotation on a ProviderHealth that records the turns granted by AwaitTurn. A turn is
	// the permission to replace an instance. The value maps the UID of each Proxy to the status.sequence (a counter
	// of status updates) that it had when its turn was granted. All of a provider's turns are in this one object,
	// so optimistic locking makes grants atomic across workers.
	annotationTurns = "crawl.example.com/replacement-turns"
	// maxTurns keeps the annotation well below the size limit.
	maxTurns = 2000
)

// AwaitTurn requests a turn: the permission to start a voluntary replacement, which counts against the provider's
// maxUnavailable. It reports whether the turn was granted, and is idempotent. If no turn is free and in.Wait is
// set, it returns an error that has it run again later; see heartbeat.Wait.
//
// A turn is never released explicitly. It ends when the Proxy is Ready again, or is paused, deleted or made
// External. Failing replacements therefore use up maxUnavailable and stop the rollout.
func (a *Objects) AwaitTurn(ctx context.Context, in wire.TurnInput) (granted bool, err error) {
	err = heartbeat.Wait(ctx, in.WaitingSince, func() error {
		granted, err = a.takeTurn(ctx, in)
		if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
			return &outcome.NotYet{After: wait.Jitter(100*time.Millisecond, 10), What: "another Proxy requested a turn at the same time"}
		}

		return err
	})

	return granted, err
}

func (a *Objects) takeTurn(ctx context.Context, in wire.TurnInput) (bool, error) {
	health, err := EnsureProviderHealth(ctx, a.Client, in.Provider)
	if err != nil {
		return false, fmt.Errorf("read the replacement turns of provider %s: %w", in.Provider, err)
	}
	proxies, err := a.proxies(ctx)
	if err != nil {
		return false, err
	}
	r, uid := newRollout(in.Provider, health, proxies), types.UID(in.Proxy.UID)
	if _, held := r.turns[uid]; !held && len(r.turns) >= a.maxUnavailable(in.Provider, r.total) {
		if !in.Wait {
			return false, nil
		}
		return false, &outcome.NotYet{After: pollInterval(ctx, in.WaitingSince), What: "waiting for " + strings.Join(r.holders[:min(len(r.holders), 10)], ", ")}
	}
	r.turns[uid] = max(r.turns[uid], in.Sequence)
	value, _ := json.Marshal(r.turns) // Cannot fail for this type.
	patch := client.MergeFromWithOptions(health.DeepCopy(), client.MergeFromWithOptimisticLock{})
	metav1.SetMetaDataAnnotation(&health.ObjectMeta, annotationTurns, string(value))
	if err := a.Client.Patch(ctx, health, patch, kube.FieldOwner); err != nil {
		return false, fmt.Errorf("record a replacement turn of provider %s: %w", in.Provider, err)
	}
	// Wake the next waiting Proxy if another turn is free. If that fails, the periodic sweep calls OfferTurn.
	_ = a.wakeWaiter(ctx, in.Provider, r)
	return true, nil
}

// OfferTurn wakes a Proxy that is waiting for a replacement turn on the provider, if a turn is free. Each Proxy
// that takes a turn then wakes the next waiting Proxy. OfferTurn must be called from an activity.
func (a *Objects) OfferTurn(ctx context.Context, provider string) error {
	proxies, err := a.proxies(ctx)
	if err != nil || len(newRollout(provider, &crawl.ProviderHealth{}, proxies).waiting) == 0 {
		return err
	}

	health, err := EnsureProviderHealth(ctx, a.Client, provider)
	if err != nil {
		return fmt.Errorf("read the replacement turns of provider %s: %w", provider, err)
	}
	return a.wakeWaiter(ctx, provider, newRollout(provider, health, proxies))
}

// passTurn is called after p's status has been written. If p held a turn and that turn has ended, it offers the
// turn to another Proxy. `before` is p's previous status.
func (a *Objects) passTurn(ctx context.Context, p *crawl.Proxy, before *crawl.ProxyStatus) {
	current := before.Current()
	// Skip a Proxy that was not being replaced: it had no instance, was Ready, or was provisioning its first
	// instance (incarnation 1).
	if current == nil || before.Phase == crawl.PhaseReady || current.Incarnation == 1 && before.Phase == crawl.PhaseProvisioning {
		return
	}
	if !turnEnded(p, before.Sequence) && p.DeletionTimestamp.IsZero() {
		return
	}
	// Errors are ignored, because the periodic sweep offers the turn again.
	health, err := EnsureProviderHealth(ctx, a.Client, current.Provider)
	if err != nil || !strings.Contains(health.Annotations[annotationTurns], string(p.UID)) {
		return
	}
	if proxies, err := a.proxies(ctx); err == nil {
		r := newRollout(current.Provider, health, proxies)
		delete(r.turns, p.UID) // p's turn has ended, but the cached Proxies may not show that yet.
		_ = a.wakeWaiter(ctx, current.Provider, r)
	}
}

// wakeWaiter signals one waiting Proxy if a turn is free. It picks the Proxy at random, so that turns that end
// together wake different Proxies.
func (a *Objects) wakeWaiter(ctx context.Context, provider string, r rollout) error {
	waiting := slices.DeleteFunc(r.waiting, func(p *crawl.Proxy) bool { _, held := r.turns[p.UID]; return held })
	if len(waiting) == 0 || len(r.turns) >= a.maxUnavailable(provider, r.total) {
		return nil
	}
	next := ref.Of(waiting[rand.IntN(len(waiting))]) // #nosec G404 -- only spreads signals
	if err := activity.GetClient(ctx).SignalWorkflow(ctx, wire.ProxyID(next), "", wire.SignalChanged, nil); err != nil {
		return fmt.Errorf("offer a replacement turn to Proxy %s: %w", next, err)
	}
	return nil
}

// proxies lists all Proxies. They share memory with the cache and must not be modified.
func (a *Objects) proxies(ctx context.Context) ([]crawl.Proxy, error) {
	var list crawl.ProxyList
	if err := cmp.Or[client.Reader](a.Cache, a.Client).List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list Proxies: %w", err)
	}
	return list.Items, nil
}

func (a *Objects) maxUnavailable(name string, total int) int {
	return min(a.Providers.MaxUnavailable(name, total), maxTurns)
}

// rollout is the state of one provider's voluntary replacements.
type rollout struct {
	total   int
	waiting []*crawl.Proxy
	// turns maps the UID of each Proxy that holds a turn to its status sequence when the turn was granted.
	// holders describes the same Proxies, for messages.
	turns   map[types.UID]int64
	holders []string
}

func newRollout(provider string, health *crawl.ProviderHealth, proxies []crawl.Proxy) rollout {
	var granted map[types.UID]int64
	_ = json.Unmarshal([]byte(health.Annotations[annotationTurns]), &granted) // Missing or invalid means none.
	r := rollout{turns: map[types.UID]int64{}}
	for i := range proxies {
		p := &proxies[i]

		// An unreadable Proxy cannot use a turn, and must not hold up the others.
		if !p.DeletionTimestamp.IsZero() || unreadable.Is(p) {
			continue
		}
		if sequence, ok := granted[p.UID]; ok && !turnEnded(p, sequence) {
			r.turns[p.UID] = sequence
			r.holders = append(r.holders, fmt.Sprintf("%s/%s (%s)", p.Namespace, p.Name, p.Status.Phase))
		}
		current := p.Status.Current()
		hasInstance := current != nil && current.Provider == provider
		if hasInstance || p.Spec.Provider == provider {
			r.total++
		}
		if hasInstance && awaitsTurn(p) {
			r.waiting = append(r.waiting, p)
		}
	}
	slices.Sort(r.holders)
	return r
}

// turnEnded reports whether p's turn has ended. `sequence` is the status.sequence that p had when the turn was
// granted. If p comes from a stale cache, the turn may appear to last longer, but never to end early.
func turnEnded(p *crawl.Proxy, sequence int64) bool {
	// A member that its pool drains does not become Ready again.
	isBack := p.Status.Sequence > sequence && (p.Status.Phase == crawl.PhaseReady || p.Retired())

	return isBack || p.Paused() || p.Spec.Mode == crawl.ModeExternal
}

func awaitsTurn(p *crawl.Proxy) bool {
	return provisioned(&p.Status).Reason == wire.ReasonReplacementPending
}

// pollInterval returns the delay before the next attempt of AwaitTurn. It grows from a second, because Temporal Cloud
// bills every attempt. If since is set, a day has about five checks; otherwise the delay stops at about an hour and a half.
// A long interval does not slow the rollout, since a waiting Proxy is signaled when a turn is free. The first attempts
// come quickly, in case the cache was stale.
func pollInterval(ctx context.Context, since time.Time) time.Duration {
	// A check that follows a timer costs twice as much as a retry, so these grow faster, until the wait restarts after a day.
	if !since.IsZero() {
		return wait.Jitter(max(time.Second, 15*heartbeat.Since(ctx, since)), 0.5)
	}

	return wait.Jitter(time.Second<<(2*min(activity.GetInfo(ctx).Attempt-1, 6)), 0.5)
}

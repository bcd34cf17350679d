package attention

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	coordination "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/temporal/conn"
)

// This file, with components_*.go, finds out whether the components of an installation work. The starter, the workers
// and the prober renew Kubernetes Leases as heartbeats, and the API reads them, so their state is known without
// Temporal.

const (
	beatInterval = 5 * time.Second
	// beatExpiry is the age at which a heartbeat counts as missed. It allows for a change of leader.
	beatExpiry = 25 * time.Second
	// seldomBeatInterval and seldomBeatExpiry replace those two if Heartbeat.Seldom is set.
	seldomBeatInterval = promotion.SeldomRenewal
	seldomBeatExpiry   = 5 * time.Minute
	// lastBeatTimeout is the longest that a renewal delays the exit of a process.
	lastBeatTimeout = time.Second
	// annotationProblem holds the error of a process that runs but cannot reach Temporal.
	annotationProblem = "fairlead.rendimiento.ai/problem"
	// annotationWrites is set if that error is conn.ErrWritesFail, which is Temporal's fault and not the process's.
	annotationWrites = "fairlead.rendimiento.ai/writes-fail"
	// annotationProviders holds the error of a worker's providers file, or "" if that is valid.
	annotationProviders = "fairlead.rendimiento.ai/providers-error"
	// annotationWatch holds the error of a watch that has stopped delivering.
	annotationWatch = "fairlead.rendimiento.ai/watch-error"
	// annotationLost holds the lost namespaces, separated by spaces.
	annotationLost = "fairlead.rendimiento.ai/lost-namespaces"
)

// Heartbeat reports that a process runs. All replicas of a component renew the same Leases.
type Heartbeat struct {
	// Client must bypass the cache.
	Client   client.Client
	Leases   []client.ObjectKey
	Identity string
	// Annotations are stored on the Leases.
	Annotations map[string]string
	// Temporal, if set, checks the process's own connection to Temporal.
	Temporal func(context.Context) error
	// Providers, if set, returns why the providers file is not in effect.
	Providers func() error
	// Watches, if set, are those of the process.
	Watches Watches
	// Warning, if set, returns a problem that does not stop the process, or "".
	Warning func() string
	// Seldom is for a process that also runs the only API, which cannot outlive it. It saves writes to etcd.
	Seldom bool
	Now    func() time.Time
	Log    *slog.Logger

	// warned is the warning of the latest renewal. stamps has the warning stamp that was last read from each Lease.
	warned string
	stamps map[client.ObjectKey]observedStamp
	// working is when this process last knew that it had no problem, and renewed is when it last wrote that. They have no
	// monotonic reading, so that a step of the clock or a suspended machine leads to a renewal.
	working, renewed time.Time
}

// Run renews the Leases until ctx is canceled.
func (h *Heartbeat) Run(ctx context.Context) {
	failing := false

	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if now := h.Now().Round(0); h.maySkip(now) {
			h.working = now
			return
		}

		err := h.Beat(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			h.Log.Warn("cannot renew the heartbeat, so `fairlead status` will not show this process as up; check --system-namespace", "error", err)
		}
		failing = err != nil
	}, beatInterval)

	// Without a last renewal, the outage that follows would include up to a minute in which add-ons were soaking.
	if h.Seldom && slices.ContainsFunc(h.Leases, recordsOutages) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastBeatTimeout)
		defer cancel()

		_ = h.Beat(ctx) // a failure only makes that outage longer
	}
}

// maySkip reports whether a renewal is not due, and would record nothing new.
func (h *Heartbeat) maySkip(now time.Time) bool {
	wasPaused := now.Sub(h.working) > promotion.MaxSilence

	return h.Seldom && now.Sub(h.renewed).Abs() < seldomBeatInterval && !wasPaused && h.warning() == h.warned
}

// Beat renews the Leases once.
func (h *Heartbeat) Beat(ctx context.Context) error {
	annotations := map[string]string{}
	maps.Copy(annotations, h.Annotations)
	h.warned = h.warning()
	h.renewed = time.Time{}

	if h.Providers != nil {
		annotations[annotationProviders] = ""
		if err := h.Providers(); err != nil {
			annotations[annotationProviders] = describe(err)
		}
	}

	if h.Watches != nil {
		annotations[annotationLost] = strings.Join(h.Watches.Lost(), " ")
		if err := h.Watches.Stopped(); err != nil {
			annotations[annotationWatch] = describe(err)
		}
	}

	if h.Temporal != nil {
		if err := within(ctx, h.Temporal); err != nil {
			annotations[annotationProblem] = describe(err)

			if errors.Is(err, conn.ErrWritesFail) {
				annotations[annotationWrites] = "true"
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, beatInterval)
	defer cancel()
	for _, key := range h.Leases {
		if err := h.renew(ctx, key, annotations); err != nil && !lostRace(err) {
			return err
		}
	}

	if !hasProblem(annotations) {
		h.working = h.Now().Round(0)
		h.renewed = h.working
	}

	return nil
}

func (h *Heartbeat) renew(ctx context.Context, key client.ObjectKey, annotations map[string]string) error {
	l := &coordination.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}}
	if err := h.Client.Get(ctx, key, l); client.IgnoreNotFound(err) != nil {
		return err
	}
	// One working replica is enough, so a replica with a problem does not overwrite its heartbeat.
	if hasProblem(annotations) && holderOf(l) != h.Identity && !hasProblem(l.Annotations) && fresh(l, h.Now()) {
		return nil
	}

	annotations = h.withWarning(annotations, l)
	if recordsOutages(key) {
		h.recordOutages(annotations, l, h.Now())
	}

	l.Annotations = annotations
	l.Spec = coordination.LeaseSpec{HolderIdentity: &h.Identity, RenewTime: &metav1.MicroTime{Time: h.Now()}}
	if h.Seldom {
		l.Spec.LeaseDurationSeconds = new(int32(seldomBeatExpiry / time.Second))
	}
	if l.ResourceVersion == "" {
		return h.Client.Create(ctx, l)
	}
	return h.Client.Update(ctx, l)
}

func hasProblem(annotations map[string]string) bool {
	return annotations[annotationProblem] != "" || annotations[annotationWatch] != ""
}

// lostRace reports whether another replica renewed the Lease at the same moment.
func lostRace(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }

func fresh(l *coordination.Lease, now time.Time) bool {
	expiry := max(beatExpiry, time.Duration(ptr.Deref(l.Spec.LeaseDurationSeconds, 0))*time.Second)
	return l.Spec.RenewTime != nil && now.Sub(l.Spec.RenewTime.Time) < expiry
}

func holderOf(l *coordination.Lease) string { return ptr.Deref(l.Spec.HolderIdentity, "") }

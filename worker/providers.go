package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/internal/proxies/secrets"
	"example.com/fairlead/temporal/wire"
)

// scanBackoff is the interval between scans of the Proxies. A change of the providers file resets it.
var scanBackoff = wait.Backoff{Duration: 5 * time.Second, Factor: 2, Cap: 10 * time.Minute, Steps: math.MaxInt}

// Waker signals the workflow of a Proxy.
type Waker interface {
	Changed(ctx context.Context, ref wire.ProxyRef) error
}

// WakeOptions configure WakeMoved.
type WakeOptions struct {
	// Cache holds the Proxies.
	Cache     client.Reader
	Wake      Waker
	Providers *provider.Registry
	Log       *slog.Logger
	// After defaults to time.After.
	After func(time.Duration) <-chan time.Time
}

// WakeMoved signals the Proxies that are affected by changes to the providers file, until ctx is canceled.
//
// It runs in the worker, so that it sees the same version of the file as the activities that handle the signal.
func WakeMoved(ctx context.Context, o WakeOptions) {
	if o.After == nil {
		o.After = time.After
	}
	changed := o.Providers.Changed()
	// The providers' settings from before this worker started are unknown, so treat them as unchanged. Otherwise,
	// each restart would retry every Proxy that a provider has rejected.
	pass := scan{previous: o.configs(), first: true}

	for backoff := scanBackoff; ; {
		pause := backoff.Step()

		pass.configs = o.configs()
		if err := o.wake(ctx, pass); err != nil {
			o.Log.Warn("cannot signal all Proxies of the changed providers; retrying", "in", pause, "error", err)
		} else {
			pass = scan{previous: pass.configs}
		}
		// Scan again later, even if the file does not change. This scan misses a Proxy if:
		//   - its workflow is about to publish a status based on the old file, or
		//   - its provider cannot list its zones or hosts, because the backend is down. That may last a long time.
		select {
		case <-ctx.Done():
			return
		case <-changed:
			backoff = scanBackoff
		case <-o.After(pause):
		}
	}
}

// scan is one pass over the Proxies. It holds the hash of each provider's settings, now and at the last
// successful pass.
type scan struct {
	configs, previous map[string]string
	// first is true until a pass has succeeded in this process.
	first bool
}

func (o WakeOptions) configs() map[string]string {
	configs := map[string]string{}
	for _, name := range o.Providers.Names() {
		configs[name] = o.Providers.Config(name)
	}
	return configs
}

func (o WakeOptions) wake(ctx context.Context, pass scan) error {
	var list crawl.ProxyList
	if err := o.Cache.List(ctx, &list); err != nil {
		return fmt.Errorf("list Proxies: %w", err)
	}
	var errs []error
	for i := range list.Items {
		p := &list.Items[i]
		if wake := o.affected(ctx, p, pass) || pass.first && o.lacksLoginCopy(ctx, p); !wake {
			continue
		}
		errs = append(errs, o.Wake.Changed(ctx, ref.Of(p)))
	}
	return errors.Join(errs...)
}

// lacksLoginCopy reports whether p lacks the Secret that holds a copy of its instance's credentials. That Secret
// is missing after an upgrade from Fairlead 0.1.0, and a reconcile creates it.
func (o WakeOptions) lacksLoginCopy(ctx context.Context, p *crawl.Proxy) bool {
	login := secrets.LoginCopy(p)
	return p.Status.CredentialsVersion != "" && apierrors.IsNotFound(o.Cache.Get(ctx, client.ObjectKeyFromObject(login), login))
}

// affected reports whether p needs a reconcile because:
//   - its provider was added or removed,
//   - its provider rejected it and has since been reconfigured,
//   - its provider no longer offers the place (zone or host) of its instance, or
//   - another worker suspended it with the reason WrongCluster, and this worker may have the right cluster ID.
func (o WakeOptions) affected(ctx context.Context, p *crawl.Proxy, pass scan) bool {
	c := p.Status.Condition(crawl.ConditionProvisioned)
	switch {
	case p.Spec.Mode != crawl.ModeManaged, c == nil:
		return false // the starter signals External and new Proxies
	case c.Reason == wire.ReasonWrongCluster:
		// Another worker, with the wrong cluster ID, may have suspended the Proxy. Retry on the first scan, and
		// whenever this worker's cluster ID matches the one recorded on the Proxy.
		id := o.Providers.ClusterID()
		return pass.first || id != "" && kube.OriginOf(p).Cluster == id
	case p.Paused(), !p.DeletionTimestamp.IsZero():
		return false // the workflow would ignore the change
	}
	prov, err := o.Providers.Get(p.Spec.Provider)
	switch missing := err != nil; {
	case missing != (c.Reason == wire.ReasonUnavailable):
		return true
	case missing:
		return false
	case c.Reason == wire.ReasonPermanent, c.Reason == wire.ReasonQuota, c.Reason == wire.ReasonNoCapacity:
		// Retry a rejected Proxy if its provider's settings were edited.
		//
		// The hashes miss edits made while the worker was down. So the first scan also retries the Proxy if the
		// provider no longer offers its zone or host, which suggests such an edit. Later scans skip that check,
		// because a zone or host can also disappear temporarily without an edit.
		edited := pass.configs[p.Spec.Provider] != pass.previous[p.Spec.Provider]
		return edited || pass.first && placeWithdrawn(ctx, prov, p)
	}
	return placeWithdrawn(ctx, prov, p)
}

// placeWithdrawn reports whether p's instance is in a place that prov no longer offers.
func placeWithdrawn(ctx context.Context, prov provider.Provider, p *crawl.Proxy) bool {
	current := p.Status.Current()
	places, err := prov.Places(ctx, p.Namespace, &p.Spec)
	return err == nil && current != nil && current.Provider == p.Spec.Provider && !slices.Contains(places, current.Place)
}

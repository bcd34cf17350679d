package attention

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	coordination "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/conn"
)

// Names of the components.
const (
	Temporal    = "temporal"
	Workers     = "workers"
	Starter     = "starter"
	Prober      = "prober"
	Gateways    = "gateways"
	LeaseStore  = "lease-store"
	TokensFile  = "tokens-file"
	TargetsFile = "targets-file"

	ProvidersFile  = "providers-file"
	CatalogFile    = "catalog-file"
	StoredSettings = "stored-settings"

	// These are listed only while they are down.
	Namespaces = "namespaces"
	APIWatches = "api-watches"
)

const (
	checkTimeout = 3 * time.Second
	cacheAge     = 2 * time.Second
	maxError     = 300
)

// effects says what does not work while a component is down.
var effects = map[string]string{
	Temporal:    "commits, syncs, scaling and replacements wait",
	Workers:     "commits, syncs, scaling and replacements wait",
	Starter:     "changed add-ons, proxies and pools wait, and the timeline misses events",
	Prober:      "dead proxies are not withdrawn, and new ones do not become Ready",
	Gateways:    "crawlers that use the gateway cannot connect",
	LeaseStore:  "no lease can be granted",
	TokensFile:  "the previous tokens stay in effect, so none is added or revoked",
	TargetsFile: "the previous limits and ban rules stay in effect",

	ProvidersFile:  "the previous providers stay in effect, and a worker that restarts will fail",
	CatalogFile:    "the catalog of add-ons is unavailable",
	StoredSettings: "commands cannot change tokens, sites or receivers",

	Namespaces: "these watched namespaces are gone or forbidden, so their proxies and pools are not served",
	APIWatches: "the API leases and shows objects as it last saw them",
}

// ComponentChecker checks all components but the lease store and the files, which the API knows itself.
type ComponentChecker struct {
	// Client must bypass the cache.
	Client client.Reader
	// Leases has the heartbeats of the workers, the starter and the prober. A component without any is not
	// installed.
	Leases   map[string][]client.ObjectKey
	Temporal func(context.Context) error
	// Watches, if set, are those of the API.
	Watches Watches
	// GatewayAddress is the host:port of the gateways, or "".
	GatewayAddress string
	Now            func() time.Time
	// Started is when the API started.
	Started time.Time

	mu      sync.Mutex
	checked time.Time
	last    []api.Component
}

// Components returns the state of each component, as of at most two seconds ago. The caller owns the result.
func (c *ComponentChecker) Components(ctx context.Context) []api.Component {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Now().Sub(c.checked) >= cacheAge {
		// The result is shared, so a caller that disconnects must not fail the checks.
		c.last = c.check(context.WithoutCancel(ctx))
		c.checked = c.Now()
	}
	return slices.Clone(c.last)
}

// Down returns the state of a component that does not work.
func Down(name, evidence string) api.Component {
	return api.Component{Name: name, State: api.ComponentDown, Message: effects[name] + ": " + evidence}
}

// Stalled returns why changes are not carried out, or "". A component that is down takes precedence over one whose
// state is unknown.
func Stalled(components []api.Component) (reason string) {
	for _, c := range components {
		down, needed := map[string]string{Temporal: "Temporal is unreachable", Workers: "the workers are down", Starter: "the starter is down"}[c.Name]
		switch {
		case needed && c.State == api.ComponentDown:
			return "Changes are stalled: " + down + ". They are saved, and will be carried out after the outage."
		case needed && c.State == api.ComponentUnknown && !c.Starting:
			reason = "Changes may be stalled: the state of the " + c.Name + " is unknown."
		}
	}
	return reason
}

func (c *ComponentChecker) check(ctx context.Context) []api.Component {
	names := []string{Workers, Starter, Prober}
	leases, errs := make([][]coordination.Lease, len(names)), make([]error, len(names))
	temporal, gateways := api.Component{Name: Temporal, State: api.ComponentUp}, api.Component{}
	var checks sync.WaitGroup
	checks.Go(func() {
		if err := within(ctx, c.Temporal); errors.Is(err, conn.ErrWritesFail) {
			temporal = Down(Temporal, describe(err))
		} else if err != nil {
			temporal = Down(Temporal, "the API cannot reach Temporal: "+describe(err))
		}
	})
	checks.Go(func() { gateways = c.gateways(ctx) })
	for i, name := range names {
		checks.Go(func() { leases[i], errs[i] = c.read(ctx, name) })
	}
	checks.Wait()

	// The API seldom writes to Temporal, so the starter or a worker notices first.
	for _, l := range slices.Concat(leases...) {
		if l.Annotations[annotationWrites] != "" && fresh(&l, c.Now()) {
			temporal = Down(Temporal, l.Annotations[annotationProblem])
		}
	}

	components := []api.Component{temporal}
	for i, name := range names {
		component := c.stateOf(name, leases[i], errs[i], temporal.State == api.ComponentUp)
		component.Warning = warningsOf(leases[i])
		components = append(components, component)
	}

	return slices.Concat(components, []api.Component{gateways}, providersFile(leases[0]), c.watchProblems(slices.Concat(leases...)))
}

// providersFile returns the state of the providers file, if the workers' heartbeat has it.
func providersFile(workers []coordination.Lease) []api.Component {
	if len(workers) == 0 {
		return nil
	}

	switch problem, reported := workers[0].Annotations[annotationProviders]; {
	case !reported:
		return nil
	case problem != "":
		return []api.Component{Down(ProvidersFile, problem)}
	}

	return []api.Component{{Name: ProvidersFile, State: api.ComponentUp}}
}

func (c *ComponentChecker) read(ctx context.Context, name string) ([]coordination.Lease, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	leases := make([]coordination.Lease, len(c.Leases[name]))
	for i, key := range c.Leases[name] {
		if err := c.Client.Get(ctx, key, &leases[i]); err != nil {
			return nil, err
		}
	}
	return leases, nil
}

func (c *ComponentChecker) stateOf(name string, leases []coordination.Lease, err error, temporalUp bool) api.Component {
	unknown := func(why string) api.Component {
		return api.Component{Name: name, State: api.ComponentUnknown, Message: why}
	}
	switch {
	case apierrors.IsNotFound(err) && c.Now().Sub(c.Started) < beatExpiry:
		return api.Component{Name: name, State: api.ComponentUnknown, Starting: true, Message: "waiting for its first heartbeat"}
	case apierrors.IsNotFound(err):
		return unknown("no heartbeat yet: it has not started, is older than the API, or has another --system-namespace, --namespace or --only")
	case err != nil:
		return unknown("cannot read its heartbeat from Kubernetes: " + describe(err))
	case len(leases) == 0:
		return api.Component{Name: name, State: api.ComponentNotConfigured, Message: "this installation manages no proxies"}
	}
	for i := range leases {
		l := &leases[i]
		switch problem := l.Annotations[annotationProblem]; {
		case !fresh(l, c.Now()):
			return Down(name, "no heartbeat since "+promotion.LastRenewal(l).UTC().Format(time.RFC3339)+", from "+holderOf(l))
		case l.Annotations[annotationWatch] != "":
			return Down(name, holderOf(l)+" no longer receives changes: "+l.Annotations[annotationWatch])
		case problem != "" && temporalUp:
			return Down(name, holderOf(l)+" cannot reach Temporal: "+problem)
		case problem != "": // one outage gets one alarm
			return api.Component{Name: name, State: api.ComponentUp, Message: "waiting for Temporal"}
		}
	}

	if lost := leases[0].Annotations[annotationLost]; lost != "" {
		return api.Component{Name: name, State: api.ComponentUp, Message: "except in these namespaces: " + lost}
	}

	return api.Component{Name: name, State: api.ComponentUp}
}

// gateways connects to the gateways. They have no credentials, so they cannot send a heartbeat.
func (c *ComponentChecker) gateways(ctx context.Context) api.Component {
	if c.GatewayAddress == "" {
		return api.Component{Name: Gateways, State: api.ComponentNotConfigured, Message: "not installed, or not checked because the API has no --check-gateway"}
	}

	connection, err := (&net.Dialer{Timeout: checkTimeout}).DialContext(ctx, "tcp", c.GatewayAddress)
	if err != nil {
		return Down(Gateways, describe(err))
	}
	_ = connection.Close() // nothing was written
	return api.Component{Name: Gateways, State: api.ComponentUp}
}

func within(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return check(ctx)
}

func describe(err error) string { return text.Middle(err.Error(), maxError) }

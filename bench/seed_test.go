package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process/forward"
	proxyactivities "example.com/fairlead/activities/proxy"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/proxy"
)

// lifeFile is the lock file of a seeded instance.
const lifeFile = "life-seeded"

// seedingWorkers is how many proxies are seeded at a time.
const seedingWorkers = 24

// fleet is a set of seeded proxies: Proxy objects with a Ready status, instances for the Managed ones, and
// workflows parked as an earlier run would have left them. A single process stands in for all the instances.
type fleet struct {
	*world
	// providers is the path of the providers file.
	providers string
	registry  *provider.Registry
	// stateDirs maps each process provider's name to its state directory.
	stateDirs map[string]string
	port      int32
	proxies   []*crawl.Proxy
}

// seed creates n Proxies and writes their instances to disk. providerOf returns "" for an External proxy.
func (f *fleet) seed(n int, providerOf func(i int) string) {
	f.tb.Helper()
	f.proxies = make([]*crawl.Proxy, n)
	f.each("seed a Proxy", func(i int) error {
		p := external(f.namespace, numbered("p", i), address(i), f.port)
		if provider := providerOf(i); provider != "" {
			p = managed(f.namespace, p.Name, provider)
			p.Finalizers, p.Spec.Port = []string{crawl.Finalizer}, f.port
		}
		f.proxies[i] = p
		return errors.Join(f.client.Create(f.ctx, p), f.seedInstance(p, address(i)), f.client.Status().Update(f.ctx, p))
	})
}

// each calls do for every proxy, several at a time.
func (f *fleet) each(doing string, do func(i int) error) {
	f.tb.Helper()
	var group errgroup.Group
	group.SetLimit(seedingWorkers)
	for i := range f.proxies {
		group.Go(func() error { return do(i) })
	}
	f.must(doing, group.Wait())
}

// address returns the IP of proxy i, outside the process provider's default network.
func address(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 32, byte(i >> 8), byte(i)}) // #nosec G115 -- less than 65,536 of them
}

// seedInstance fills in the status of p. For a Managed proxy, it also writes the instance in the process
// provider's on-disk format.
func (f *fleet) seedInstance(p *crawl.Proxy, at netip.Addr) error {
	checked := metav1.NewTime(time.Now().Truncate(time.Second))
	p.Status = crawl.ProxyStatus{
		Phase: crawl.PhaseReady, Sequence: 3, ObservedGeneration: p.Generation, ObservedInputs: p.Inputs(nil),
		IP: at.String(), Port: f.port, LatencyMillis: 5, LastHealthCheckTime: &checked,
		Conditions: trueConditions(wire.ReasonExternal),
	}
	if p.Spec.Mode == crawl.ModeExternal {
		return nil
	}

	req, err := proxyactivities.DesiredRequest(f.ctx, f.client, p)
	if err != nil {
		return err
	}
	prov, err := f.registry.Get(p.Spec.Provider)
	if err != nil {
		return err
	}
	places, err := prov.Places(f.ctx, p.Namespace, &p.Spec) // creates the state directory
	if err != nil {
		return err
	}
	p.Status.Conditions = trueConditions(wire.ReasonCreated)
	p.Status.ProviderID, p.Status.SpecHash = "processes/"+req.Name, req.Hash
	p.Status.Instances = []crawl.InstanceRecord{{Provider: p.Spec.Provider, Place: places[0], Name: req.Name, Incarnation: 1, Hash: req.Hash}}
	req.Owner.ClusterID = f.clusterID
	record, err := json.Marshal(map[string]any{
		"owner": req.Owner, "incarnation": 1, "hash": req.Hash, "address": at, "port": f.port,
		"lifeFile": lifeFile, "createdAt": time.Now(),
	})
	if err != nil {
		return err
	}
	dir := filepath.Join(f.stateDirs[p.Spec.Provider], req.Name)
	return errors.Join(os.Mkdir(dir, 0o700),
		os.WriteFile(filepath.Join(dir, lifeFile), nil, 0o600),
		os.WriteFile(filepath.Join(dir, "instance.json"), record, 0o600))
}

// trueConditions returns the conditions of a Ready proxy, with the given Provisioned reason.
func trueConditions(provisioned string) []metav1.Condition {
	var all []metav1.Condition
	for _, c := range []struct{ kind, reason string }{
		{crawl.ConditionProvisioned, provisioned}, {crawl.ConditionHealthy, wire.ReasonHealthy}, {crawl.ConditionReady, wire.PhaseReady},
	} {
		all = append(all, metav1.Condition{Type: c.kind, Status: metav1.ConditionTrue, Reason: c.reason, LastTransitionTime: metav1.Now()})
	}
	return all
}

// startInstances starts the roleFleet process and checks that the providers list every seeded instance as
// running.
func (f *fleet) startInstances() {
	f.tb.Helper()
	lock := filepath.Join(f.tb.TempDir(), "life")
	f.must("create a lock file", os.WriteFile(lock, nil, 0o600))
	args := append([]string{strconv.Itoa(int(f.port)), lock}, slices.Collect(maps.Values(f.stateDirs))...)
	process := f.start("fleet", selfCommand(f.tb, roleFleet, args...))
	eventually.Within(f.tb, "the fleet process is listening", waitTimeout, func() bool {
		select {
		case <-process.Done():
			f.tb.Fatal(process.Exit())
		default:
		}
		signs, err := forward.ReadLiveness(lock)
		f.must("read the fleet's lock file", err)
		return signs.Listening
	})
	running, other := 0, ""
	for name := range f.stateDirs {
		p, err := f.registry.Get(name)
		f.must("find a provider", err)
		l, err := p.List(f.ctx)
		f.must("list the seeded instances", err)
		for _, i := range l.Instances {
			if i.State == provider.Running && i.Port == f.port {
				running++
			} else {
				other = fmt.Sprintf("; one is %s: %s", i.State, i.Message)
			}
		}
	}
	want := 0
	for _, p := range f.proxies {
		want += len(p.Status.Instances)
	}
	if running != want {
		f.tb.Fatalf("the providers list %d running instances, want %d%s", running, want, other)
	}
}

// park starts each proxy's workflow with the state that an earlier run would have passed to Continue-As-New.
func (f *fleet) park() {
	f.tb.Helper()
	claims := &proxyactivities.Objects{Client: f.client, Providers: f.registry}
	f.each("park a workflow", func(i int) error {
		key := ref.Of(f.proxies[i])
		claim, err := claims.Claim(f.ctx, key)
		if err != nil {
			return err
		}
		title := "Proxy " + key.String()
		_, err = f.temporal.ExecuteWorkflow(f.ctx, temporalclient.StartWorkflowOptions{
			ID: wire.ProxyID(key), TaskQueue: wire.QueueMain,
			Memo: map[string]any{wire.MemoTitle: title}, StaticSummary: title,
			TypedSearchAttributes: temporal.NewSearchAttributes(
				wire.KeyKubeNamespace.ValueSet(key.Namespace), wire.KeyKubeName.ValueSet(key.Name),
				wire.KeyProxyPhase.ValueSet(wire.PhaseReady), wire.KeyReason.ValueSet(wire.PhaseReady), wire.KeyHealthy.ValueSet(true),
			),
		}, wire.WorkflowProxy, proxy.Input{Proxy: key, Version: proxy.Version, State: parkedState(claim)})
		return err
	})
}

// parkedState builds the workflow state of a Ready proxy from its claim.
func parkedState(claim wire.Claim) *proxy.State {
	stored := claim.Stored
	s := &proxy.State{
		Version: proxy.Version, ClusterID: claim.ClusterID, Stored: stored,
		Health: &wire.Health{Healthy: true, Verdict: "healthy", LatencyMillis: stored.LatencyMillis, ProbedAt: stored.ProbedAt},
	}
	for _, e := range stored.Ledger {
		s.Health.Incarnation = e.Incarnation
		s.Ledger = append(s.Ledger, proxy.Record{Entry: e, Sent: true, Seen: wire.Instance{
			State: wire.StateRunning, ProviderID: stored.ProviderID, Host: stored.Host, Port: stored.Port, Hash: e.Hash, Attempt: 1,
		}})
	}
	return s
}

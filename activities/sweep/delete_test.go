package sweep

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/activities/proxy"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/wire"
)

// machine is a state directory of the process provider, in which a test creates instances of any age.
type machine struct {
	t       *testing.T
	dir     string
	cluster string
}

func (m *machine) open(change ...func(*process.Options)) *process.Provider {
	m.t.Helper()
	o := process.Options{
		Settings: process.Settings{StateDir: m.dir}, ClusterID: m.cluster,
		Command: []string{os.Args[0], asProxy},
	}
	for _, c := range change {
		c(&o)
	}
	p, err := process.New(o)
	if err != nil {
		m.t.Fatal(err)
	}
	return p
}

// create starts an instance for the Proxy with this name and UID.
func (m *machine) create(name, uid string, age time.Duration, change ...func(*process.Options)) wire.Suspect {
	m.t.Helper()
	p := m.open(append(change, func(o *process.Options) { o.Now = func() time.Time { return time.Now().Add(-age) } })...)
	places, err := p.Places(m.t.Context(), "", nil)
	if err != nil {
		m.t.Fatal(err)
	}
	id := provider.ID{Place: places[0], Name: provider.InstanceName(uid)}
	cluster := m.cluster
	for _, c := range change {
		o := process.Options{ClusterID: cluster}
		c(&o)
		cluster = o.ClusterID
	}
	_, err = p.Create(m.t.Context(), provider.Request{
		ID: id, Incarnation: 3, Owner: provider.Owner{Namespace: "crawlers", Name: name, UID: uid, ClusterID: cluster},
	})
	if err != nil {
		m.t.Fatal(err)
	}
	return wire.Suspect{Place: id.Place, Name: id.Name, Incarnation: 3, UID: uid}
}

func (m *machine) alive(s wire.Suspect) bool {
	m.t.Helper()
	_, err := os.Stat(filepath.Join(m.dir, s.Name))
	return err == nil
}

func newMachine(t *testing.T, cluster string) *machine {
	t.Helper()
	m := &machine{t: t, dir: filepath.Join(t.TempDir(), "proxies"), cluster: cluster}
	t.Cleanup(func() {
		if err := m.open().DeleteAll(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	return m
}

func TestDeleteOrphan(t *testing.T) {
	live, ns := apiServer(t)

	id, err := proxy.Cluster("").ID(t.Context(), live)
	if err != nil {
		t.Fatal(err)
	}
	m := newMachine(t, id)
	owner := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "owner"}, Spec: crawl.ProxySpec{Provider: "local"}}
	if err := live.Create(t.Context(), owner); err != nil {
		t.Fatal(err)
	}
	const old = time.Hour
	unreadable := interceptor.NewClient(live, interceptor.Funcs{
		List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
			return errors.New("etcd is unavailable")
		},
	})
	tests := map[string]struct {
		suspect wire.Suspect
		change  func(*Provider, *fakeWorkflows, *wire.Suspect)
		reason  string // why the instance is retained; empty if it is deleted
		fails   string
	}{
		"an orphan is deleted":                 {suspect: m.create("stray", "u-stray", old)},
		"retained if its Proxy exists":         {suspect: m.create("owner", string(owner.UID), old), reason: "its Proxy exists"},
		"retained if its workflow is open":     {suspect: m.create("open", "u-open", old), change: func(_ *Provider, c *fakeWorkflows, _ *wire.Suspect) { c.open = map[string]bool{"open": true} }, reason: "its workflow is open"},
		"retained if Temporal is unavailable":  {suspect: m.create("unseen", "u-unseen", old), change: func(_ *Provider, c *fakeWorkflows, _ *wire.Suspect) { c.fail = errors.New("Temporal is unavailable") }, fails: "Temporal is unavailable"},
		"retained if Proxies cannot be listed": {suspect: m.create("blind", "u-blind", old), change: func(p *Provider, _ *fakeWorkflows, _ *wire.Suspect) { p.Live = unreadable }, fails: "list all Proxies: etcd is unavailable"},
		"retained if it is too new":            {suspect: m.create("new", "u-new", 9*time.Minute), reason: "it is not old enough"},
		"retained if its incarnation changed":  {suspect: m.create("again", "u-again", old), change: func(_ *Provider, _ *fakeWorkflows, s *wire.Suspect) { s.Incarnation = 2 }, reason: "its incarnation has changed"},
		"retained if its owner changed":        {suspect: m.create("taken", "u-taken", old), change: func(_ *Provider, _ *fakeWorkflows, s *wire.Suspect) { s.UID = "u-former" }, reason: "it belongs to another Proxy now"},
		"retained if its owner has no name":    {suspect: m.create("", "u-nameless", old), reason: "its owner metadata is incomplete"},
		"retained in report mode":              {suspect: m.create("reported", "u-reported", old), change: func(p *Provider, _ *fakeWorkflows, _ *wire.Suspect) { p.Orphans.Mode = Report }, reason: "--orphans is report"},
		"deleted in a watched namespace":       {suspect: m.create("ours", "u-ours", old), change: func(p *Provider, _ *fakeWorkflows, _ *wire.Suspect) { p.Orphans.Namespaces = []string{ns, "crawlers"} }},
		"retained in an unwatched namespace":   {suspect: m.create("theirs", "u-theirs", old), change: func(p *Provider, _ *fakeWorkflows, _ *wire.Suspect) { p.Orphans.Namespaces = []string{ns} }, reason: `its Proxy's namespace "crawlers" is not watched (--namespace)`},
		"deleted beside a forbidden namespace": {suspect: m.create("beside", "u-beside", old), change: forbid("team-b")},
		"retained in a forbidden namespace":    {suspect: m.create("unknown", "u-unknown", old), change: forbid("crawlers"), fails: "forbidden"},
		"deleted under --cluster-id": {
			suspect: m.create("restored", "u-restored", old, func(o *process.Options) { o.ClusterID = "former" }),
			change: func(p *Provider, _ *fakeWorkflows, _ *wire.Suspect) {
				p.Cluster = "former"
				p.Provider = m.open(func(o *process.Options) { o.ClusterID = "former" })
			},
		},
		"retained if another cluster owns it": {
			suspect: m.create("foreign", "u-foreign", old, func(o *process.Options) { o.ClusterID = "elsewhere" }),
			reason:  "it is gone", // invisible to this cluster
		},
		"retained with a wrong kubeconfig": {
			suspect: m.create("wrong", "u-wrong", old, func(o *process.Options) { o.ClusterID = "former" }),
			change: func(p *Provider, _ *fakeWorkflows, _ *wire.Suspect) {
				p.Provider = m.open(func(o *process.Options) { o.ClusterID = "former" })
			},
			reason: `it belongs to cluster "former", not "` + id + `"`,
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			workflows, s := &fakeWorkflows{}, tt.suspect
			p := &Provider{
				Name: "local", Type: process.Type, Provider: m.open(), Cache: live, Live: live,
				Workflows: workflows, Orphans: DefaultOrphans(), Metrics: newMetrics(t), Log: localtest.Quiet(),
			}
			if tt.change != nil {
				tt.change(p, workflows, &s)
			}
			got, err := p.DeleteOrphan(t.Context(), wire.OrphanInput{Provider: "local", Suspect: s})
			if tt.fails != "" {
				if err == nil || !strings.Contains(err.Error(), tt.fails) {
					t.Errorf("error %v, want one about %q", err, tt.fails)
				}
			} else if err != nil {
				t.Fatal(err)
			}
			deleted := tt.reason == "" && tt.fails == ""
			if diff := cmp.Diff(wire.OrphanOutcome{Deleted: deleted, Reason: tt.reason}, got); diff != "" {
				t.Errorf("outcome (-want +got):\n%s", diff)
			}
			if woken := slices.Contains(workflows.signals, "observed open"); woken != (tt.reason == "its workflow is open") {
				t.Errorf("its workflow was woken: %v", woken)
			}
			if m.alive(tt.suspect) == deleted {
				t.Errorf("the instance exists: %v", m.alive(tt.suspect))
			}
		})
	}
}

// The owner may be on the last page.
func TestEveryPageOfObjectsIsRead(t *testing.T) {
	live, ns := apiServer(t)
	var uids []string
	for _, name := range []string{"a", "b", "c"} {
		p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: crawl.ProxySpec{Provider: "local"}}
		if err := live.Create(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		uids = append(uids, string(p.UID))
	}
	pages := 0
	onePerPage := interceptor.NewClient(live, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			pages++
			return c.List(ctx, list, append(options, client.Limit(1), client.InNamespace(ns))...)
		},
	})
	p := &Provider{Live: onePerPage}
	for _, uid := range uids {
		if found, err := p.proxyExists(t.Context(), uid); err != nil || !found {
			t.Errorf("%s is found: %v, error %v", uid, found, err)
		}
	}
	if pages != 1+2+3 {
		t.Errorf("%d pages were read, want 6", pages)
	}
	if found, err := p.proxyExists(t.Context(), "nobody"); err != nil || found {
		t.Errorf("an unknown UID is found: %v, error %v", found, err)
	}
}

// forbid denies reads in one of two watched namespaces.
func forbid(namespace string) func(*Provider, *fakeWorkflows, *wire.Suspect) {
	denial := apierrors.NewForbidden(crawl.GroupVersion.WithResource("proxies").GroupResource(), "", errors.New("no Role"))

	return func(p *Provider, _ *fakeWorkflows, _ *wire.Suspect) {
		p.Orphans.Namespaces = []string{"team-b", "crawlers"}
		p.Live = interceptor.NewClient(p.Live.(client.WithWatch), interceptor.Funcs{
			Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
				if key.Namespace == namespace {
					return denial
				}

				return c.Get(ctx, key, o, options...)
			},
			List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
				if new(client.ListOptions).ApplyOptions(options).Namespace == namespace {
					return denial
				}

				return c.List(ctx, list, options...)
			},
		})
	}
}

package addons_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/activities/addon"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/look"
	"example.com/fairlead/activities/addon/neighbour"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/addon/source"
	"example.com/fairlead/activities/git"
	"example.com/fairlead/activities/gitsync"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/rollout"
	"example.com/fairlead/internal/gitops/checkout"
	"example.com/fairlead/temporal/wire"
)

// A simulated pair advances one tick at a time. Staging polls git every second tick, and production every third.
const tick, simulatedSoak = time.Minute, 6 * time.Minute

// TestSimulatedSequences runs one sequence for each layout. TestSoakSimulatedSequences runs 100.
func TestSimulatedSequences(t *testing.T) { simulateSequences(t, uint64(len(layouts))) }

func simulateSequences(t *testing.T, n uint64) {
	for seed := range n {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := simulate(t, seed)
			s.play(12)
			s.pass(3)
			s.check()
			_, ran := s.runs()
			status := s.clusterPair.(*simulatedPair).production.status
			t.Logf("%s: production ran %d of %d commits, and is %s %s", s.layout, len(ran), len(s.production), status.Phase, status.Hold.Message)
		})
	}
}

// simulatedPair runs the real git sync, holds, status writes and reports on real git, with a fake clock. It stands in
// for Kubernetes, for Helm, and for the workflow that orders the steps.
type simulatedPair struct {
	staging, production *simulated
	clock               *clocktesting.FakePassiveClock
	ticks               int
}

// simulate returns a sequence whose first content runs in both clusters.
func simulate(t *testing.T, seed uint64) *stagedRun {
	s := newStagedRun(t, "app", "https://charts.example.test", seed, simulatedSoak)
	p := &simulatedPair{clock: clocktesting.NewFakePassiveClock(time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC))}
	p.staging = newSimulated(t, p.clock, s.gitSync(false, 2*tick, ""))
	server := httptest.NewServer(p.staging)
	t.Cleanup(server.Close)
	p.production = newSimulated(t, p.clock, s.gitSync(true, 3*tick, server.URL))
	s.clusterPair = p
	s.pass(2)
	return s
}

func (s *stagedRun) gitSync(production bool, interval time.Duration, staging string) *addons.GitSync {
	g := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: s.name}}
	g.Spec = addons.GitSyncSpec{Repo: s.main.Remote, Branch: "main", Path: s.folder(production), Interval: &metav1.Duration{Duration: interval}}
	if production {
		g.Spec.Repo, g.Spec.Branch = s.release.Remote, s.release.Git("branch", "--show-current")
		g.Spec.Soak, g.Spec.Follow = s.soak.String(), &[]addons.FollowedCluster{{Name: "staging", URL: staging}}
	}
	return g
}

func (p *simulatedPair) pass(soaks float64) {
	for range int(soaks * float64(simulatedSoak/tick)) {
		p.ticks++
		p.clock.SetTime(p.clock.Now().Add(tick))
		p.production.step(p.ticks%3 == 0)
		p.staging.step(p.ticks%2 == 0)
	}
}

func (p *simulatedPair) setWindow(open bool) {
	g := p.production.gitSync()
	g.Spec.Windows = nil
	if !open {
		g.Spec.Windows = &[]addons.Window{{Cron: "0 0 1 7 *", Duration: "1h"}}
	}
	p.production.must(p.production.Client.Update(p.production.Context(), g))
}

func (p *simulatedPair) setFrozen(production, frozen bool) {
	c := map[bool]*simulated{false: p.staging, true: p.production}[production]
	freeze := rollout.FreezeSwitch{Client: c.Client, Namespace: c.System}
	_, err := freeze.Clear(c.Context())
	if frozen {
		_, err = freeze.Set(c.Context(), "incident", "olga")
	}
	c.must(err)
}

func (p *simulatedPair) runs() (staging, production []tagRun) { return p.staging.ran, p.production.ran }

// simulated is one cluster with one add-on, named app.
type simulated struct {
	env
	*addon.Activities

	syncer *gitsync.Activities
	git    *git.Reader
	status wire.AddonStatus
	ran    []tagRun
}

func newSimulated(t *testing.T, clock *clocktesting.FakePassiveClock, g *addons.GitSync) *simulated {
	objects := &memory{objects: map[string]client.Object{}}
	c := &simulated{env: env{T: t}, git: &git.Reader{Dir: t.TempDir()}}
	sets, err := setstore.Open(t.Context(), setstore.Options{Client: objects, Namespace: "system", Clock: clock, Random: rand.Reader})
	c.must(err)
	store := kept.Store{Store: sets}
	c.Activities = &addon.Activities{
		Client: objects, Store: store, System: "system", Log: localtest.Quiet(), Now: clock.Now,
		Look: &look.Looker{Sources: &source.Sources{Git: c.git, Client: objects}, Neighbours: &neighbour.Directory{Live: objects, Cache: objects, Store: store}},
	}
	c.syncer = gitsync.New(objects, &checkout.Source{Git: c.git, Secrets: objects})
	c.syncer.Clock = clock
	c.must(objects.Create(t.Context(), g))
	return c
}

func (c *simulated) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The report also serves as a list of objects, none of which is unhealthy.
	report, _ := rollout.Read(r.Context(), c.Client, "", c.Now()) // reading memory cannot fail
	_ = json.NewEncoder(w).Encode(report)
}

func (c *simulated) gitSync() *addons.GitSync {
	g := &addons.GitSync{}
	c.must(c.Client.Get(c.Context(), client.ObjectKey{Name: "app"}, g))
	return g
}

func (c *simulated) app() *addons.Addon {
	a := &addons.Addon{}
	c.must(client.IgnoreNotFound(c.Client.Get(c.Context(), client.ObjectKey{Name: "app"}, a)))
	return a
}

// step reconciles the add-on, after polling git if it is due. A bad upgrade runs for one tick.
func (c *simulated) step(poll bool) {
	if len(c.ran) > 0 {
		c.ran[len(c.ran)-1].to = c.Now()
	}
	if poll {
		_, err := c.syncer.Sync(c.Context(), wire.GitSyncRef{Name: "app"})
		c.must(err)
	}
	a := c.app()
	if a.Name == "" {
		return
	}
	if c.status.Sync != nil {
		c.rollBack(a)
	}
	want, commit := c.render(a)
	s := c.status
	s.ObservedGeneration, s.Revision, s.Version, s.Hold = a.Generation, "parts-"+want.version, want.version, wire.AddonHold{}
	if s.Rollback.SourceHash != want.tag() {
		s.Rollback = wire.AddonRollback{}
	}
	switch {
	case want.tag() == s.AppliedHash:
		s.Phase, s.Commit = wire.AddonSynced, commit
	case s.Rollback.Revision > 0:
		s.Phase = wire.AddonOutOfSync
	default:
		// AwaitHold returns at once, because the holds differ from these.
		holds, err := c.AwaitHold(c.Context(), wire.AddonHolds{
			Addon: wire.AddonRef{Name: a.Name}, Scheduled: true, Revision: s.Revision, Commit: commit, Note: "unknown",
		})
		c.must(err)
		s.Phase, s.Hold = wire.AddonPending, holds.Follow
		if s.Hold.Reason == "" {
			s.Hold = holds.Schedule
		}
		if s.Hold.Reason == "" {
			c.upgrade(s, want, commit, holds.Note)
			return
		}
	}
	if !reflect.DeepEqual(s, c.status) {
		c.publish(s, nil)
	}
}

func (c *simulated) render(a *addons.Addon) (_ content, commit string) {
	repo, err := c.git.Open(c.Context(), a.Spec.Source.Git.Repo, git.Access{})
	c.must(err)
	commit, err = repo.Resolve(c.Context(), a.Spec.Source.Git.Revision)
	c.must(err)
	files, err := repo.Files(c.Context(), commit)
	c.must(err)
	shared, err := fs.ReadFile(files, a.Spec.ValuesFiles[0])
	c.must(err)
	var values struct{ Value, File, Own string }
	c.must(yaml.Unmarshal(append(shared, a.Spec.Values...), &values))
	return content{a.Spec.Source.Helm.Version, values.Value, values.File, values.Own}, commit
}

func (c *simulated) upgrade(s wire.AddonStatus, want content, commit, note string) {
	s.Phase, s.Sync = wire.AddonSyncing, &wire.AddonSync{Lifecycle: wire.LifecycleUpgrade, Hash: want.tag()}
	c.publish(s, nil)
	c.start(want)
	if want.bad() {
		return
	}
	s.Phase, s.Sync, s.Adopted, s.AppliedHash, s.Commit = wire.AddonSynced, nil, true, want.tag(), commit
	s.Sets.Render, s.Health.Status, s.Tests.Result = want.tag(), string(addons.HealthHealthy), string(addons.TestsPassed)
	c.publish(s, &wire.AddonSyncEnd{Outcome: wire.OutcomeSucceeded, Revision: s.Revision, Message: note})
}

func (c *simulated) rollBack(a *addons.Addon) {
	s, target := c.status, a.Status.LastHealthy()
	s.Rollback = wire.AddonRollback{Revision: target, SourceHash: s.Sync.Hash, Automatic: true}
	s.Sync, s.Health.Status = &wire.AddonSync{Lifecycle: wire.LifecycleRollback, RollbackTo: target, Hash: s.AppliedHash}, string(addons.HealthDegraded)
	c.publish(s, &wire.AddonSyncEnd{Outcome: wire.OutcomeFailed, Revision: s.Revision})
	restored := parseTag(s.AppliedHash)
	c.start(restored)
	s.Phase, s.Sync, s.Health.Status = wire.AddonOutOfSync, nil, string(addons.HealthHealthy)
	c.publish(s, &wire.AddonSyncEnd{Outcome: wire.OutcomeSucceeded, Revision: "parts-" + restored.version})
}

func (c *simulated) start(what content) {
	c.ran = append(c.ran, tagRun{tag: what.tag(), healthy: !what.bad(), from: c.Now(), to: c.Now()})
}

func (c *simulated) publish(s wire.AddonStatus, ended *wire.AddonSyncEnd) {
	s.Sequence = c.status.Sequence + 1
	in := wire.AddonPublishInput{Addon: wire.AddonRef{Name: "app"}, Status: s, Ended: ended}
	if ended != nil {
		ended.At, in.Render = c.Now(), c.status.Sync.Hash
	}
	c.must(c.Publish(c.Context(), in))
	c.status = s
}

// memory stands in for an API server that has one client. Any other method panics.
type memory struct {
	client.Client

	objects map[string]client.Object
}

func (m *memory) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	stored := m.objects[fmt.Sprintf("%T/%s", into, key.Name)]
	if stored == nil {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(stored.DeepCopyObject()).Elem())
	return nil
}

func (m *memory) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	items := reflect.ValueOf(list).Elem().FieldByName("Items")
	for key, o := range m.objects {
		if strings.HasPrefix(key, strings.TrimSuffix(fmt.Sprintf("%T", list), "List")+"/") {
			items.Set(reflect.Append(items, reflect.ValueOf(o.DeepCopyObject()).Elem()))
		}
	}
	return nil
}

func (m *memory) Create(ctx context.Context, o client.Object, _ ...client.CreateOption) error {
	return m.Update(ctx, o)
}

func (m *memory) Update(_ context.Context, o client.Object, _ ...client.UpdateOption) error {
	key := fmt.Sprintf("%T/%s", o, o.GetName())
	if a, ok := o.(*addons.Addon); ok {
		old, exists := m.objects[key].(*addons.Addon)
		if !exists || !reflect.DeepEqual(old.Spec, a.Spec) {
			a.Generation++
		}
		if exists {
			a.Status = old.Status
		}
	}
	m.objects[key], _ = o.DeepCopyObject().(client.Object)
	return nil
}

func (m *memory) Delete(_ context.Context, o client.Object, _ ...client.DeleteOption) error {
	delete(m.objects, fmt.Sprintf("%T/%s", o, o.GetName()))
	return nil
}

func (m *memory) Status() client.SubResourceWriter { return memoryStatus{objects: m.objects} }

type memoryStatus struct {
	client.SubResourceWriter

	objects map[string]client.Object
}

func (m memoryStatus) Update(_ context.Context, o client.Object, _ ...client.SubResourceUpdateOption) error {
	m.objects[fmt.Sprintf("%T/%s", o, o.GetName())], _ = o.DeepCopyObject().(client.Object)
	return nil
}

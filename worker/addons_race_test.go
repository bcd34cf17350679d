package worker_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// writeTimes are the points at which another client writes an object that has an approved change.
var writeTimes = []string{"before the approval", "after the sync has planned", "just before it is written"}

// foreignPatches are the other client's writes, keyed by whether they invalidate the approved plan.
var foreignPatches = map[bool]string{
	true:  `{"data":{"color":"theirs"}}`,
	false: `{"metadata":{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"{}"},"labels":{"app.kubernetes.io/managed-by":"Helm"}}}`,
}

// raceApprovals races approvals against another client's writes. It runs the given number of rounds on each of
// several add-ons, concurrently.
func raceApprovals(t *testing.T, racers, rounds int) {
	w := newAddonWorld(t)
	writes := &foreignWrites{w: w, next: map[string]foreignWrite{}}
	w.before = writes.before
	w.run()
	var group sync.WaitGroup
	refused, applied := make([]int, racers), make([]int, racers)
	for i := range racers {
		o := w.create(configMapManifest("shop", "c0"), func(o *addons.Addon) { o.Spec.ManualSync = true })
		group.Go(func() {
			r := racer{w, writes, o}
			r.approve()
			for round := range rounds {
				if r.race(round) {
					refused[i]++
				} else {
					applied[i]++
				}
			}
		})
	}
	group.Wait()
	total := func(of []int) (n int) {
		for _, each := range of {
			n += each
		}
		return n
	}
	if r, a := total(refused), total(applied); r != racers*rounds/2 || a != racers*rounds/2 {
		t.Errorf("%d were refused and %d applied, want %d of each", r, a, racers*rounds/2)
	}
}

type racer struct {
	*addonWorld

	writes *foreignWrites
	o      *addons.Addon
}

// approve approves the pending plan and waits until it is applied.
func (r *racer) approve() {
	r.t.Helper()
	pending := r.await(r.o, "a plan is pending", awaitingApproval)
	r.patch(r.o, fmt.Sprintf(`{"spec":{"approve":%q}}`, pending.Status.Plan.Hash))
	r.await(r.o, "it is Synced", synced)
}

func awaitingApproval(o *addons.Addon) bool {
	return o.Status.Phase == addons.PhaseOutOfSync && o.Status.Plan != nil && o.Status.Plan.Hash != ""
}

func synced(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseSynced }

// race makes another client write during a sync, and reports whether the sync was refused. In even rounds, the
// write changes a field that the approved plan also changes.
func (r *racer) race(round int) bool {
	conflicts, moment, want := round%2 == 0, writeTimes[round/2%len(writeTimes)], fmt.Sprintf("c%d", round+1)
	r.source.set(r.o.Name, configMapManifest("shop", want))
	r.wake(r.o)
	before := r.await(r.o, "a plan is pending", awaitingApproval)
	hash := before.Status.Plan.Hash
	if moment == writeTimes[0] {
		r.write(conflicts)
	} else {
		r.writes.set(r.o.Name, foreignWrite{moment == writeTimes[2], foreignPatches[conflicts]})
	}
	r.patch(r.o, fmt.Sprintf(`{"spec":{"approve":%q}}`, hash))
	after := r.await(r.o, fmt.Sprintf("lap %d ends, conflicting write %v, %s", round, conflicts, moment), func(o *addons.Addon) bool {
		return synced(o) || awaitingApproval(o) && o.Status.Plan.Hash != hash && o.Status.ObservedGeneration == o.Generation
	})
	live := r.configMap(r.o, "shop").Data["color"]
	if synced(after) {
		if live != want {
			r.t.Errorf("it is Synced, and its ConfigMap is %q, want %q", live, want)
		}
		return false
	}
	if live != "theirs" || !strings.Contains(after.Status.Message+after.Status.History[len(after.Status.History)-1].Message, "ConfigMap "+r.o.Name+"/shop") {
		r.t.Errorf("%s: the ConfigMap is %q; the status says %q", moment, live, after.Status.Message)
	}
	r.approve()
	return true
}

func (r *racer) write(conflicts bool) {
	o := r.configMap(r.o, "shop")
	r.must(r.live.Patch(r.t.Context(), o, merge(foreignPatches[conflicts]), client.FieldOwner("somebody")))
}

// foreignWrite is a patch by another client.
type foreignWrite struct {
	// last delays the patch until just before the worker's write, after the worker has checked the plan again.
	last bool
	json string
}

// foreignWrites holds at most one pending write per add-on name.
type foreignWrites struct {
	w    *addonWorld
	mu   sync.Mutex
	next map[string]foreignWrite
}

func (p *foreignWrites) set(name string, next foreignWrite) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next[name] = next
}

// before performs the pending write at the first request for the object during the sync or, if last is set, at
// the first write that is not a dry run.
func (p *foreignWrites) before(r *http.Request) {
	namespace, found := strings.CutSuffix(strings.TrimPrefix(r.URL.Path, "/api/v1/namespaces/"), "/configmaps/shop")
	if !found {
		return
	}
	p.mu.Lock()
	next, is := p.next[namespace]
	p.mu.Unlock()
	if !is || !p.due(r, namespace, next) {
		return
	}
	p.mu.Lock()
	delete(p.next, namespace)
	p.mu.Unlock()
	o := p.w.configMap(&addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: namespace}}, "shop")
	if err := p.w.live.Patch(r.Context(), o, merge(next.json), client.FieldOwner("somebody")); err != nil {
		p.w.t.Error(err)
	}
}

func (p *foreignWrites) due(r *http.Request, name string, next foreignWrite) bool {
	if next.last {
		return r.Method != http.MethodGet && r.URL.Query().Get("dryRun") == ""
	}
	o := &addons.Addon{}
	err := p.w.live.Get(r.Context(), client.ObjectKey{Name: name}, o)
	return err == nil && o.Status.Phase == addons.PhaseSyncing
}

// TestAnApprovalIsUsedOnce reverts an approved change, which produces the same plan again.
func TestAnApprovalIsUsedOnce(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	r := racer{w, nil, w.create(configMapManifest("shop", "first"), func(o *addons.Addon) { o.Spec.ManualSync = true })}
	r.approve()
	r.source.set(r.o.Name, configMapManifest("shop", "second"))
	r.wake(r.o)
	r.approve()
	o := r.configMap(r.o, "shop")
	r.must(r.live.Patch(t.Context(), o, merge(`{"data":{"color":"first"}}`), client.FieldOwner("somebody")))
	r.wake(r.o)
	r.await(r.o, "the plan is pending again", awaitingApproval)
	if got := r.configMap(r.o, "shop").Data["color"]; got != "first" {
		t.Errorf("the color is %q without an approval", got)
	}
	r.approve()
	if got := r.configMap(r.o, "shop").Data["color"]; got != "second" {
		t.Errorf("the color is %q after the approval, want second", got)
	}
}

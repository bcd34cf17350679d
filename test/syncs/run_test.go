//go:build verify

package syncs_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

// run is one scenario in progress. Its methods require mu, and release it only while they wait.
type run struct {
	*stack
	scenario

	t     *testing.T
	ctx   context.Context
	stop  context.CancelFunc
	tasks sync.WaitGroup

	mu       sync.Mutex
	changed  chan struct{} // closed and replaced at each change
	began    time.Time
	active   time.Time // of the last line in the timeline
	timeline []string
	findings findings

	// What the user has done.
	due              []event
	acting           int // the number of stages whose events are happening
	defined          int
	definedAt        time.Time
	newest           int
	hasTypo          bool
	idleEdits        int
	timeoutEdited    bool
	skipsHooks       bool
	repository       *testutil.GitRepo
	latest           string            // the revision of the last edit
	versions         map[string]int    // by revision
	commits          map[string]string // the values of each commit
	sourceGeneration int64             // of the last edit that changes the render
	promisedTimeout  time.Duration     // how long a health wait must last at least
	generation       int64
	approved         map[int]bool
	approvedPlan     string
	approvedAt       time.Time
	uninstalled      bool
	interrupted      string // the ID of the last operation that was canceled or terminated
	retries          int    // how many more retry delays the user will skip
	neighbour        *run

	// What the webhook and the kubelet have done.
	refusing     int
	refused      map[int]bool
	pods         map[types.UID]bool
	served       map[int]bool
	crashed      bool
	working      map[hookPod]bool
	mayNotRepeat map[hook]bool
	spareRuns    map[hook]int // how often a hook may repeat nevertheless
	finished     []hook
	writtenAt    map[int]time.Time // when the last write of each version was first admitted
	operatorDone bool
	reconciled   int64 // the generation of the Database
	inHealthWait int   // the number of events in the health wait that the status has yet to show

	// What the watches have shown.
	addon       *addons.Addon
	gone        bool
	objects     map[string]int // the version of each live object
	deployed    []int
	deployedAt  time.Time
	rolledOut   map[int]time.Time
	healthyBy   time.Time
	password    string
	sourceShown bool // since the last edit
	owesCheck   bool // an upgrade has written, and no success or rollback is recorded yet
	lastWait    *addons.SyncProgress
}

// play runs a scenario as a subtest. Several goroutines may call it at once.
func (s *stack) play(t *testing.T, sc scenario) {
	t.Run(sc.name, func(t *testing.T) {
		r := s.newRun(t, sc)
		r.locked(func() {
			r.create()
			r.converge()

			if sc.script != nil {
				sc.script(r)
			} else if !sc.install {
				r.upgrade()
			}

			r.checkRows()

			if len(sc.events) > 0 && len(r.due) == len(sc.events) {
				r.report("setup", "the sync reached the stage of no event")
			}
		})
	})
}

func (s *stack) newRun(t *testing.T, sc scenario) *run {
	r := &run{
		stack: s, scenario: sc, t: t, changed: make(chan struct{}), began: time.Now(), findings: findings{},
		due: slices.Clone(sc.events), approved: map[int]bool{}, refused: map[int]bool{},
		pods: map[types.UID]bool{}, served: map[int]bool{}, working: map[hookPod]bool{}, mayNotRepeat: map[hook]bool{},
		addon: &addons.Addon{}, objects: map[string]int{}, rolledOut: map[int]time.Time{},
		versions: map[string]int{}, commits: map[string]string{}, spareRuns: map[hook]int{},
		writtenAt: map[int]time.Time{}, promisedTimeout: sc.healthTimeout(),
	}

	if sc.tracksBranch {
		r.repository = testutil.NewGitRepo(t, nil)
	}

	r.ctx, r.stop = context.WithCancel(context.Background())
	r.logf("%+v", sc)
	s.anyActive.Store(new(time.Now()))
	s.runs.Store(sc.name, r)
	t.Cleanup(r.finish)

	return r
}

// finish reports the findings, and deletes the Addon so that it does not slow the other runs down.
func (r *run) finish() {
	r.locked(func() {
		r.logRecords()
		r.stop()
	})
	r.runs.Delete(r.name)
	r.tasks.Wait()

	timeline := strings.Join(r.timeline, "\n")
	if len(r.findings) > 0 {
		r.t.Errorf("%s %v has the findings %v:\n%s", r.name, r.events, slices.Sorted(maps.Keys(r.findings)), timeline)
	}

	must(r.t, os.WriteFile(filepath.Join(r.logs, r.name+".log"), []byte(timeline+"\n"), 0o600))
	must(r.t, client.IgnoreNotFound(r.kube.Delete(context.Background(), r.reference())))
}

func (s *stack) withRun(name string, f func(*run)) {
	if found, ok := s.runs.Load(name); ok {
		r := found.(*run)
		r.locked(func() { f(r) })
	}
}

// locked calls f with the lock, unless the run has ended.
func (r *run) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.ctx.Err() == nil {
		f()
		r.notify()
	}
}

func (r *run) unlocked(f func()) {
	r.mu.Unlock()
	defer r.mu.Lock()

	f()
}

func (r *run) spawn(f func()) { r.tasks.Go(func() { r.locked(f) }) }

func (r *run) notify() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// waitUpTo reports whether the condition became true in time.
func (r *run) waitUpTo(limit time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(r.ctx, limit)
	defer cancel()

	for !condition() {
		if ctx.Err() != nil {
			return false
		}

		changed := r.changed
		r.unlocked(func() {
			select {
			case <-changed:
			case <-ctx.Done():
			}
		})
	}

	return true
}

func (r *run) pause(d time.Duration) { r.waitUpTo(d, func() bool { return false }) }

// await waits for the condition for as long as the run makes progress.
func (r *run) await(condition func() bool) bool {
	for !r.waitUpTo(time.Second, condition) {
		if r.stalled() {
			return false
		}
	}

	return true
}

func (r *run) stalled() bool {
	// While other runs advance, this one may only be queued behind them.
	limit := r.stallTimeout
	if time.Since(*r.anyActive.Load()) < limit/4 {
		limit *= 4
	}

	return time.Since(r.active) > limit || r.endless() || r.ctx.Err() != nil
}

// endless reports whether the timeline is so long that the add-on must be in a loop.
func (r *run) endless() bool { return len(r.timeline) > 300 }

func (r *run) logf(format string, args ...any) {
	if r.ctx.Err() == nil {
		r.active = time.Now()
		r.timeline = append(r.timeline, fmt.Sprintf("%6.1f ", time.Since(r.began).Seconds())+fmt.Sprintf(format, args...))
	}
}

// report records the first finding of each kind.
func (r *run) report(kind, format string, args ...any) {
	if r.findings[kind] == "" && r.ctx.Err() == nil {
		r.findings.add(kind, format, args...)
		r.logf("FINDING %s: %s", kind, r.findings[kind])
	}
}

// check reports the failure of one of the test's own requests.
func (r *run) check(err error) {
	if err != nil {
		r.report("setup", "%v", err)
	}
}

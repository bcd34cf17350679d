//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sync/errgroup"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	actionsPerSequence = 6
	parallelSequences  = 8
)

// gateSeeds are the seeds that `make verify` runs. `make soak LONG=1` runs enough to include every action.
var gateSeeds = []uint64{16}

// profile tells the actions how to configure a chart. The release is named after the chart.
type profile struct {
	// values is a format string for the chart's values. Its arguments are the extra objects and the pod labels.
	values string
	// secret and key name the Secret and the key that hold the generated password.
	secret, key string
}

var profiles = map[string]profile{
	"shop":       {"{extraObjects: [%s], podLabels: {%s}}", "shop", "password"},
	"grafana":    {"{extraObjects: [%s], podLabels: {%s}, rbac: {namespaced: true}}", "grafana", "admin-password"},
	"postgresql": {"{extraDeploy: [%s], primary: {podLabels: {%s}}}", "postgresql", "postgres-password"},
}

// sequence performs the same operator actions with Fairlead and, in another namespace, with Helm.
type sequence struct {
	ours, helm env
	profile
	chart, archives string
	random          *rand.Rand
	jobs            *jobRunner
	sourceDown      atomic.Bool
	// fetched are the chart versions that the worker has cached.
	fetched []string

	// wanted holds the settings in the Addon's spec, and good the last settings that were applied successfully.
	wanted, good settings
	state        releaseState
	// revisions maps Fairlead's successful releases to Helm's. Helm has extra revisions where it
	// needs an upgrade for something that Fairlead does by itself.
	revisions    map[int32]int
	helmRevision int
	// helmSettings holds the settings of each of Helm's revisions.
	helmSettings map[int]settings
	// turn selects the next change that cannot be undone. crossed is true once a rollback has met such a change.
	turn    uint64
	crossed bool
	inGate  bool
	// pairs maps each random value on Fairlead's side to its counterpart on Helm's side, and the reverse.
	pairs map[string]string
	// recreated holds the UID fields of objects that were recreated on only one side. They are not compared.
	recreated map[string]bool
}

// runSequences runs one sequence per seed on a chart folder.
func (e env) runSequences(chart string, seeds []uint64) {
	name, archives := filepath.Base(chart), e.TempDir()
	if _, ok := profiles[name]; !ok {
		e.Fatalf("chart %s has no entry in profiles", name)
	}
	for _, version := range versions {
		e.run("helm", "package", chart, "--version", version, "--destination", archives)
	}
	e.run("helm", "repo", "index", archives)
	jobs := e.runJobs()
	e.allowOneWayChanges()
	e.kinds = append(slices.Clone(e.kinds), corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"))
	var group errgroup.Group
	group.SetLimit(parallelSequences)
	for _, seed := range seeds {
		group.Go(func() error {
			e.Run(fmt.Sprint(seed), func(t *testing.T) {
				s := &sequence{
					ours: e.subtest(t, fmt.Sprintf("seq-%s-%d-ours", name, seed)), helm: e.subtest(t, fmt.Sprintf("seq-%s-%d-helm", name, seed)),
					profile: profiles[name], chart: name, archives: archives, jobs: jobs,
					random:    rand.New(rand.NewPCG(seed, 0)),
					revisions: map[int32]int{}, pairs: map[string]string{}, recreated: map[string]bool{},
					helmSettings: map[int]settings{}, turn: seed, inGate: slices.Equal(seeds, gateSeeds),
				}
				s.run()
			})
			return nil
		})
	}
	e.must(group.Wait())
}

func (s *sequence) run() {
	files := http.FileServer(http.Dir(s.archives))
	repository := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.sourceDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		files.ServeHTTP(w, r)
	}))
	defer repository.Close()
	s.install(repository.URL)
	s.compare("install")
	for range actionsPerSequence {
		possible := slices.DeleteFunc(slices.Clone(actions), func(a action) bool { return !a.possible(s) })
		next := possible[s.random.IntN(len(possible))]
		s.ours.Log("action:", next.name)
		next.do(s)
		s.compare(next.name)
	}
	// Outside the gate, whose time is short, every sequence has a rollback that cannot restore everything.
	if !s.crossed && !s.inGate {
		s.upgradeOneWay()
		s.compare("the last upgrade")
		s.rollBack()
		s.compare("the last rollback")
	}
	s.ours.remove(false)
	for _, side := range []env{s.ours, s.helm} { // the cluster has only 254 Service addresses
		side.must(side.client.DeleteAllOf(side.Context(), &corev1.Service{}, client.InNamespace(side.name)))
	}
}

var (
	// generated matches the fields whose values may differ between the two sides, but must change at the same
	// steps.
	generated = regexp.MustCompile(`^Secret \S+ \.data\.|checksum/password$|(uid|clusterIP|clusterIPs\.\d)$`)
	// incomparable matches the fields that are not compared: Jobs, whose runs jobRunner records; generations,
	// which count writes; and checksums of a random value that the chart generates a second time.
	incomparable = regexp.MustCompile(`^Job |\.metadata\.generation$|checksum/secret$`)
)

// compare waits until both namespaces hold the same objects, and requires that the same hooks ran.
func (s *sequence) compare(step string) {
	s.ours.Helper()
	want := s.comparable(s.helm)
	var pairs map[string]string
	eventually.Sees(s.ours, "the objects match Helm's after "+step, timeout, func() (bool, string) {
		got := s.comparable(s.ours)
		pairs = maps.Clone(s.pairs)
		for field, ours := range got {
			if theirs, ok := want[field]; ok && generated.MatchString(field) && pair(pairs, field, ours, theirs) {
				got[field] = theirs
			}
		}
		return maps.Equal(want, got), "(-helm +fairlead):\n" + cmp.Diff(want, got)
	})
	s.pairs = pairs
	if want, got := s.jobs.take(s.helm.name), s.jobs.take(s.ours.name); !slices.Equal(want, got) {
		s.ours.Fatalf("%s ran the hooks %v, and %v with Helm", step, got, want)
	}
}

// pair records that two values of a field correspond. It returns false if either is already paired with a
// different value.
func pair(pairs map[string]string, field, ours, theirs string) bool {
	a, b := field+" ours "+ours, field+" helm "+theirs
	if pairs[a] == "" && pairs[b] == "" {
		pairs[a], pairs[b] = b, a
	}
	return pairs[a] == b
}

func (s *sequence) comparable(side env) snapshot {
	out := snapshot{}
	for field, value := range side.snapshot(nil) {
		if !incomparable.MatchString(field) && !s.recreated[field] {
			out[field] = strings.ReplaceAll(value, side.name, "NAMESPACE")
		}
	}
	return out
}

// jobRunner stands in for a node. It fails the hook Jobs whose names end in "-fails", and completes the others.
type jobRunner struct {
	mu  sync.Mutex
	ran map[string][]string
}

func (e env) runJobs() *jobRunner {
	r := &jobRunner{ran: map[string][]string{}}
	var group sync.WaitGroup
	e.Cleanup(group.Wait)
	group.Go(func() {
		wait.UntilWithContext(e.Context(), func(ctx context.Context) {
			var jobs batchv1.JobList
			_ = e.client.List(ctx, &jobs, client.HasLabels{"sequence"}) // the next poll retries
			for _, job := range jobs.Items {
				r.finish(ctx, e.client, &job)
			}
		}, 250*time.Millisecond)
	})
	return r
}

func (r *jobRunner) finish(ctx context.Context, c client.Client, job *batchv1.Job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	status := `{"status":{"succeeded":1,"startTime":%[1]q,"completionTime":%[1]q,"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}}`
	if strings.HasSuffix(job.Name, "-fails") {
		status = `{"status":{"failed":1,"startTime":%q,"conditions":[{"type":"FailureTarget","status":"True"},{"type":"Failed","status":"True"}]}}`
	}
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, status, time.Now().Format(time.RFC3339)))
	if job.Status.StartTime == nil && c.Status().Patch(ctx, job, patch) == nil {
		r.ran[job.Namespace] = append(r.ran[job.Namespace], job.Name)
	}
}

// take returns the Jobs that ran in a namespace since the last call. Retries count once.
func (r *jobRunner) take(namespace string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer delete(r.ran, namespace)
	return slices.Compact(r.ran[namespace])
}

//go:build verify

package addons_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// A release of the staged chart never becomes ready if its tag starts with crashTag, and fails its test if it
// starts with failTag.
const crashTag, failTag = "crash", "fail"

const readToken, operatorToken = "token-of-production-0123456789", "token-of-olga-0123456789abcdef" // #nosec G101 -- test data

// pipeline is a staging and a production cluster that share a repository.
type pipeline struct {
	*testing.T
	staging, production *stage
	repo                string
	soak                time.Duration
}

// stage is one cluster with its own Fairlead. It has no node, so simulate stands in for one.
type stage struct {
	env
	apiURL    string
	binary    string
	arguments map[string][]string
	running   map[string]*exec.Cmd
	plane     *controlplane.ControlPlane
	// stopSimulating leaves the statuses of workloads to real controllers.
	stopSimulating func()

	mu sync.Mutex
	// broken names the Deployments whose pods are down.
	broken map[string]bool
	// runs has the history of each add-on's Deployment.
	runs map[string][]*tagRun
}

// tagRun is a period in which a Deployment had one tag and one state of health.
type tagRun struct {
	tag      string
	healthy  bool
	from, to time.Time
}

func newPipeline(t *testing.T, soak, interval time.Duration, sweep string) *pipeline {
	return connect(t, newStage(t, localtest.Fairlead(t), sweep), newStage(t, localtest.Fairlead(t), "24h"), soak, interval)
}

// connect gives two stages a repository, and makes production follow staging.
func connect(t *testing.T, staging, production *stage, soak, interval time.Duration) *pipeline {
	p := &pipeline{T: t, repo: t.TempDir(), soak: soak, staging: staging, production: production}
	e := p.staging.env
	e.run("git", "init", "-b", "main", p.repo)
	e.must(os.CopyFS(filepath.Join(p.repo, "chart"), os.DirFS("testdata/staged")))
	p.write("staging/README", "")
	p.write("production/README", "")
	e.commit(p.repo)
	spec := addons.GitSyncSpec{Repo: p.repo, Path: "staging", Interval: &metav1.Duration{Duration: interval}}
	e.must(p.staging.client.Create(t.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: spec}))
	token := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "staging-read"}, StringData: map[string]string{"token": readToken + "\n"}}
	e.must(p.production.client.Create(t.Context(), token))
	spec.Path, spec.Soak = "production", soak.String()
	spec.Follow = []addons.FollowedCluster{{Name: "staging", URL: p.staging.apiURL, TokenSecretRef: &addons.SecretRef{Name: token.Name}}}
	spec.ApproveUntested = new(false) // each cluster has its own values, so even a first install is untested
	e.must(p.production.client.Create(t.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: spec}))
	return p
}

func (p *pipeline) write(file, format string, args ...any) {
	file = filepath.Join(p.repo, file)
	p.staging.must(os.MkdirAll(filepath.Dir(file), 0o750))
	p.staging.must(os.WriteFile(file, fmt.Appendf(nil, format, args...), 0o600))
}

// define writes an add-on's definition for the given clusters. They share the values file that setTag writes.
func (p *pipeline) define(name, rollbackAfter string, clusters ...string) {
	for _, cluster := range clusters {
		p.write(cluster+"/"+name+".yaml", `name: %[1]s
namespace: default
git: {path: chart}
valuesFiles: [values/%[1]s.yaml, values/%[1]s-%[2]s.yaml]
ignoreMissingValuesFiles: true
test: true
remediation: {rollback: true, timeout: %[3]s}
`, name, cluster, rollbackAfter)
	}
}

func (p *pipeline) setTag(name, tag string) { p.write("values/"+name+".yaml", "tag: %s\n", tag) }

func (p *pipeline) commit() { p.staging.commit(p.repo) }

// checkSoaked fails the test for each tag that production ran before staging had run it, healthy, for the soak.
func (p *pipeline) checkSoaked(name string) {
	p.Helper()
	staged := p.staging.history(name)
	for _, ran := range p.production.history(name) {
		var longest time.Duration
		for _, s := range staged {
			if s.tag == ran.tag && s.healthy && !strings.HasPrefix(s.tag, failTag) {
				longest = max(longest, min(s.to.Sub(s.from), ran.from.Sub(s.from)))
			}
		}
		if longest < p.soak {
			p.Errorf("production ran %s:%s at %s after it had soaked for %s, want %s; staging ran %v", name, ran.tag, ran.from, longest, p.soak, staged)
		}
	}
}

func newStage(t *testing.T, binary, sweep string) *stage {
	dir := t.TempDir()
	plane := ownControlPlane(t)
	address := testutil.ReserveAddress(t)
	tokens := filepath.Join(dir, "tokens.yaml")
	s := &stage{
		env: envOf(t, plane.Config), apiURL: "http://" + address, binary: binary,
		running: map[string]*exec.Cmd{}, broken: map[string]bool{}, runs: map[string][]*tagRun{},
		arguments: map[string][]string{
			"worker":  {"--cache-dir", t.TempDir()},
			"starter": {"--addon-sweep-interval", sweep},
			"api":     {"--http-address", address, "--leases", filepath.Join(dir, "leases.db"), "--tokens", tokens},
		},
	}
	s.must(os.WriteFile(tokens, fmt.Appendf(nil, `tokens:
  - {name: production, sha256: "%x", scopes: [read]}
  - {name: olga, sha256: "%x", scopes: [operator]}
`, sha256.Sum256([]byte(readToken)), sha256.Sum256([]byte(operatorToken))), 0o600))
	s.must(os.WriteFile(filepath.Join(s.home, "token"), []byte(operatorToken), 0o600))

	simulating, stop := context.WithCancel(t.Context())
	s.stopSimulating = stop
	s.plane = plane

	var node sync.WaitGroup
	node.Go(func() { wait.UntilWithContext(simulating, s.simulate, 200*time.Millisecond) })
	t.Cleanup(node.Wait)
	for component := range s.arguments {
		s.launch(component)
		t.Cleanup(func() { s.kill(component) })
	}
	return s
}

// ownControlPlane starts an API server that no other test uses, so that no other worker sees the test's add-ons.
func ownControlPlane(t *testing.T) *controlplane.ControlPlane {
	dir := t.TempDir()
	group, err := child.NewGroup(filepath.Join(dir, "processes"))
	env{T: t}.must(err)
	t.Cleanup(func() { env{T: t}.must(group.Stop(context.Background())) })

	plane, err := testcluster.Start(t.Context(), group, dir, localtest.Dir(t))
	env{T: t}.must(err)

	return plane
}

func (s *stage) launch(component string) {
	cmd := exec.Command(s.binary, append(append([]string{component}, s.arguments[component]...), s.flags...)...)
	cmd.Stderr = s.Output()
	s.must(cmd.Start())
	s.running[component] = cmd
}

func (s *stage) kill(component string) {
	_ = s.running[component].Process.Kill() // it may have been killed already
	_ = s.running[component].Wait()
}

// fairlead runs a command as the operator olga.
func (s *stage) fairlead(args ...string) string {
	s.Helper()
	out, err := s.tryFairlead(args...)
	if err != nil {
		s.Fatalf("fairlead %v: %v\n%s", args, err, out)
	}
	return out
}

func (s *stage) tryFairlead(args ...string) (string, error) {
	cmd := exec.CommandContext(s.Context(), s.binary, args...)
	cmd.Env = []string{"HOME=" + s.home, "FAIRLEAD_API_URL=" + s.apiURL, "FAIRLEAD_TOKEN_FILE=" + filepath.Join(s.home, "token")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// awaitAddon waits until an add-on exists and its status satisfies ok.
func (s *stage) awaitAddon(name, what string, ok func(*addons.AddonStatus) bool) *addons.Addon {
	s.Helper()
	var a addons.Addon
	eventually.Sees(s, name+": "+what, timeout, func() (bool, string) {
		a = addons.Addon{}
		s.must(client.IgnoreNotFound(s.client.Get(s.Context(), client.ObjectKey{Name: name}, &a)))
		return a.Status.ObservedGeneration == a.Generation && ok(&a.Status), fmt.Sprintf("%s: %s; ran %v", a.Status.Phase, a.Status.Message, s.history(name))
	})
	return &a
}

func (s *stage) awaitHold(name, text string) *addons.Addon {
	s.Helper()
	return s.awaitAddon(name, "held with "+text, func(st *addons.AddonStatus) bool { return st.Hold != nil && strings.Contains(st.Hold.Message, text) })
}

func (s *stage) awaitTag(name, tag string) *addons.Addon {
	s.Helper()
	return s.awaitAddon(name, "Ready with "+tag, func(st *addons.AddonStatus) bool { return st.Ready() && s.tag(name) == tag })
}

// tag returns the tag of an add-on's Deployment, or "" if there is none.
func (s *stage) tag(name string) string {
	var list appsv1.DeploymentList
	s.must(s.client.List(s.Context(), &list, client.MatchingLabels{addons.LabelAddon: name}))
	if len(list.Items) == 0 {
		return ""
	}
	return tagOf(list.Items[0].Spec.Template)
}

// tagOf returns the tag of a pod's image, followed by the last path element of each of its variables.
func tagOf(pod corev1.PodTemplateSpec) string {
	container := pod.Spec.Containers[0]
	_, tag, _ := strings.Cut(container.Image, ":")
	for _, variable := range container.Env {
		tag += "_" + path.Base(variable.Value)
	}
	return tag
}

func (s *stage) history(name string) (runs []tagRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.runs[name] {
		runs = append(runs, *r)
	}
	return runs
}

func (r tagRun) String() string {
	return fmt.Sprintf("%s healthy=%t %s+%.1fs", r.tag, r.healthy, r.from.Format(time.TimeOnly), r.to.Sub(r.from).Seconds())
}

func (s *stage) setBroken(name string, broken bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broken[name] = broken
}

// observe extends a Deployment's history, and returns whether its pods are ready.
func (s *stage) observe(name, tag string, crashes bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, runs := time.Now(), s.runs[name]
	next := &tagRun{tag: tag, healthy: !s.broken[name] && !crashes, from: now, to: now}
	if n := len(runs); n > 0 {
		runs[n-1].to = now
		if runs[n-1].tag == tag && runs[n-1].healthy == next.healthy {
			return next.healthy
		}
	}
	s.runs[name] = append(runs, next)
	return next.healthy
}

// simulate writes the statuses that a node and the controllers would. After an error, the next call tries again.
func (s *stage) simulate(ctx context.Context) {
	setStatus := func(o client.Object, format string, args ...any) {
		patch := fmt.Sprintf(`{"metadata":{"resourceVersion":%q},"status":%s}`, o.GetResourceVersion(), fmt.Sprintf(format, args...))
		_ = s.client.Status().Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(patch)))
	}
	var deployments appsv1.DeploymentList
	_ = s.client.List(ctx, &deployments)
	for _, d := range deployments.Items {
		replicas := max(*d.Spec.Replicas, 1)
		ready, available := int32(0), corev1.ConditionFalse

		// A bad chart fails its test, and anything else that is bad exceeds its progress deadline.
		tag := tagOf(d.Spec.Template)
		crashes := strings.HasPrefix(tag, crashTag)
		progress := `"status":"True","reason":"NewReplicaSetAvailable"`

		if strings.Contains(tag, "bad") && d.Annotations[manifest.HelmReleaseName] == "" {
			crashes = true
			progress = `"status":"False","reason":"ProgressDeadlineExceeded"`
		}

		if s.observe(d.Labels[addons.LabelAddon], tag, crashes) {
			ready = replicas
			available = corev1.ConditionTrue
		}
		if d.Status.ObservedGeneration != d.Generation || d.Status.ReadyReplicas != ready {
			setStatus(&d, `{"observedGeneration":%d,"replicas":%[4]d,"updatedReplicas":%[4]d,"readyReplicas":%[2]d,"availableReplicas":%[2]d,"conditions":[
				{"type":"Available","status":%q},{"type":"Progressing",%[5]s}]}`, d.Generation, ready, available, replicas, progress)
		}
	}
	var jobs batchv1.JobList
	_ = s.client.List(ctx, &jobs)
	for _, job := range jobs.Items {
		now := time.Now().Format(time.RFC3339)
		switch {
		case job.Status.StartTime != nil, job.Labels["finished-by"] == "test":
		case strings.HasPrefix(tagOf(job.Spec.Template), failTag), strings.Contains(tagOf(job.Spec.Template), "bad"):
			setStatus(&job, `{"failed":1,"startTime":%q,"conditions":[{"type":"FailureTarget","status":"True"},{"type":"Failed","status":"True"}]}`, now)
		default:
			setStatus(&job, `{"succeeded":1,"startTime":%[1]q,"completionTime":%[1]q,"conditions":[
				{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}`, now)
		}
	}
}

package bench

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

var definitionCount = flag.Int("definitions", 500, "number of definitions in BenchmarkGitSync")

// BenchmarkGitSync measures a push from its webhook to the cluster, with starter, worker and api
// as separate processes. Each of 500 definitions is a kustomization in the same repository, which is
// the most work per commit. They are suspended, so that only the git sync is measured.
//
// x-git-clone divides the median by that of a shallow git clone of the same commit.
// unchanged-addon-writes counts the Addon writes when no definition changed.
func BenchmarkGitSync(b *testing.B) {
	w := newWorld(b)
	f, api := w.newAddonFleet(nil), w.startConsole()
	files := map[string]string{}
	for i := range *definitionCount {
		name := numbered("git", i)
		files["addons/"+name+".yaml"] = fmt.Sprintf("name: %s\nnamespace: default\ngit: {path: %[1]s}\nsuspend: true\n", name)
		files[name+"/kustomization.yaml"] = "resources: [cm.yaml]\n"
		files[name+"/cm.yaml"] = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\n"
		f.objects = append(f.objects, &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
	repo := testutil.NewGitRepo(b, files)
	g := w.createGitSync(repo.Serve().URL)
	for _, a := range f.objects {
		w.awaitObject(a, func() bool { return a.Status.Phase == addons.PhaseSuspended })
	}
	deliver := func(o client.Object, done func() bool) time.Duration {
		start := time.Now()
		if status, body := consoleRequest(http.MethodPost, api+"/v1/webhooks/gitlab"); status != http.StatusAccepted {
			b.Fatalf("webhook: %d %s", status, body)
		}
		w.awaitObject(o, done)
		return time.Since(start)
	}
	addonWrites := func(labels string) bool { return isWrite(labels) && has(labels, "resource", "addons") }

	const pushes = 10
	var unchanged, changed, clones []time.Duration
	before := w.requests(addonWrites)
	for i := range pushes {
		commit := repo.Push("Unrelated", map[string]string{"README.md": fmt.Sprint(i)})
		unchanged = append(unchanged, deliver(g, func() bool { return g.Status.Commit == commit }))
		start := time.Now()
		repo.Git("clone", "--quiet", "--depth=1", g.Spec.Repo, b.TempDir())
		clones = append(clones, time.Since(start))
	}
	b.ReportMetric(float64(w.requests(addonWrites)-before), "unchanged-addon-writes")
	for i := range pushes {
		a := f.objects[i%len(f.objects)]
		file := a.Name + "/cm.yaml"
		commit := repo.Push("Change", map[string]string{file: files[file] + fmt.Sprintf("data: {key: v%d}\n", i)})
		changed = append(changed, deliver(a, func() bool { return a.Spec.Source.Git.Revision == commit }))
	}
	slices.Sort(changed)
	slices.Sort(clones)
	b.ReportMetric(millis(slices.Max(unchanged)), "unchanged-max-ms")
	b.ReportMetric(millis(percentile(changed, 50)), "webhook-p50-ms")
	b.ReportMetric(millis(slices.Max(changed)), "webhook-max-ms")
	b.ReportMetric(millis(percentile(changed, 50))/millis(percentile(clones, 50)), "x-git-clone")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkConsolePages reports the p99 response time of each page with 1,000 proxies and 100 add-ons of 50 objects.
func BenchmarkConsolePages(b *testing.B) {
	w := newWorld(b)
	for i := range 1000 {
		p := external(w.namespace, numbered("proxy", i), address(i), 3128)
		p.Spec.Attributes = map[string]string{"region": "eu"}
		w.must("create a Proxy", w.client.Create(w.ctx, p))
	}
	f := &addonFleet{world: w, repo: "https://charts.example"} // no worker runs
	b.Cleanup(f.cleanUp)
	for i := range 100 {
		a := f.addon(numbered("page", i), "web")
		w.must("create an Addon", w.client.Create(w.ctx, a))
		a.Status = addons.AddonStatus{Phase: addons.PhaseSynced, Objects: slices.Repeat([]addons.ObjectRef{{Version: "v1", Kind: "ConfigMap", Name: a.Name}}, 50)}
		w.must("set its status", w.client.Status().Update(w.ctx, a))
		f.objects = append(f.objects, a)
	}
	api := w.startConsole()
	for _, page := range []struct{ name, path, shows string }{
		{"overview", "/", "of 1000 ready"},
		{"proxies", "/proxies?q=region=eu", "100 of 1000"},
		{"proxy", "/proxies/" + w.namespace + "/" + numbered("proxy", 0), "Lease holders"},
		{"addons", "/addons", numbered("page", 99)},
		{"addon", "/addons/" + numbered("page", 0), "ConfigMap"},
	} {
		var times []time.Duration
		for range *samples {
			start := time.Now()
			if status, body := consoleRequest(http.MethodGet, api+page.path); status != http.StatusOK || !strings.Contains(body, page.shows) {
				b.Fatalf("%s: %d %s", page.path, status, body)
			}
			times = append(times, time.Since(start))
		}
		slices.Sort(times)
		b.ReportMetric(millis(percentile(times, 99)), page.name+"-p99-ms")
	}
	b.ReportMetric(0, "ns/op")
}

// startConsole runs the api component and returns its URL.
func (w *world) startConsole() string {
	free, err := ports.Reserve(1)
	w.must("reserve a port", err)
	w.tb.Cleanup(free.Release)
	address := fmt.Sprintf("127.0.0.1:%d", free.Ports[0])
	w.start("api", []string{
		fairlead(w.tb), "api", "--http-address", address, "--tokens", testutil.TokensFile(w.tb), "--leases", filepath.Join(w.tb.TempDir(), "leases.db"),
		"--kubeconfig", localtest.Kubeconfig(w.tb, w.rest), "--temporal-address", w.temporalAddress, "--temporal-namespace", w.temporalNamespace,
	})
	eventually.Until(w.tb, "the API is ready", func() bool {
		status, _ := consoleRequest(http.MethodGet, "http://"+address+"/readyz")
		return status == http.StatusOK
	})
	w.signIn("http://" + address)
	return "http://" + address
}

// awaitObject rereads o until done returns true.
func (w *world) awaitObject(o client.Object, done func() bool) {
	w.tb.Helper()
	eventually.Within(w.tb, o.GetName()+" is reconciled", waitTimeout, func() bool {
		return w.client.Get(w.ctx, client.ObjectKeyFromObject(o), o) == nil && done()
	})
}

// consoleRequest sends a request with the benchmarks' webhook token. If there is no response, it returns status
// 0 and the error text.
func consoleRequest(method, url string) (status int, body string) {
	req, err := http.NewRequest(method, url, nil)
	if err != nil {
		return 0, err.Error()
	}
	req.Header.Set("X-Gitlab-Token", "bench")

	resp, err := browser.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

package bench

import (
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// BenchmarkAddonReports requests /v1/rollouts and /v1/images for 300 unchanged add-ons, of which every third has a Secret.
// Each route has these metrics, for one request:
//
//   - ms-cpu: the CPU time of `fairlead api`. ms-kube-cpu is that of kube-apiserver, without etcd.
//   - requests: the requests to Kubernetes.
func BenchmarkAddonReports(b *testing.B) {
	const repeats = 10

	count := min(300, *addonSize)
	charts := smallCharts(3)
	withSecret := maps.Clone(smallChart)
	withSecret["templates/secret.yaml"] = `{apiVersion: v1, kind: Secret, metadata: {name: "{{ .Release.Name }}"}, stringData: {password: correct-horse}}`
	charts[numbered("small", 0)] = withSecret

	f := newWorld(b).newAddonFleet(charts)
	f.sync(f.smallAddons(f.namespace, count, len(charts))...)
	f.stop()

	address := f.reserveAddress()
	api := f.start("api", append([]string{
		fairlead(b), "api", "--http-address", address, "--tokens", testutil.TokensFile(b), "--leases", filepath.Join(b.TempDir(), "leases.db"),
	}, f.flags()...))

	for route, perAddon := range map[string]string{"rollouts": `"phase":"Synced"`, "images": `"registry.example.com/web:1.0"`} {
		isComplete := func() bool {
			text, err := callAPI(http.MethodGet, "http://"+address+"/v1/"+route, nil)
			return err == nil && strings.Count(text, perAddon) == count
		}
		eventually.Within(b, route+" has every add-on", waitTimeout, isComplete)

		requests := f.requestCounts().sum(isRequest)
		kube := f.apiServerCPUTime()
		own := f.cpuTime(api)

		for range repeats {
			if !isComplete() {
				b.Fatalf("%s lacks an add-on", route)
			}
		}

		b.ReportMetric(millis(f.cpuTime(api)-own)/repeats, route+"-ms-cpu")
		b.ReportMetric(millis(f.apiServerCPUTime()-kube)/repeats, route+"-ms-kube-cpu")
		b.ReportMetric(float64(f.requestCounts().sum(isRequest)-requests)/repeats, route+"-requests")
	}

	b.ReportMetric(0, "ns/op") // would include the set-up
}

var cpuMetric = regexp.MustCompile(`(?m)^process_cpu_seconds_total (\S+)$`)

// apiServerCPUTime returns the CPU time that kube-apiserver has used.
func (w *world) apiServerCPUTime() time.Duration {
	c, err := kubernetes.NewForConfig(w.rest)
	w.must("create the API server client", err)
	data, err := c.RESTClient().Get().AbsPath("/metrics").DoRaw(w.ctx)
	w.must("read the metrics of the API server", err)

	var seconds float64

	_, err = fmt.Sscanf(string(cpuMetric.Find(data)), "process_cpu_seconds_total %g", &seconds)
	w.must("read the CPU time of the API server", err)

	return time.Duration(seconds * float64(time.Second))
}

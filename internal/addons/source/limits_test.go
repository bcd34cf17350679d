package source_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/spf13/pflag"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// enableLimits sets the limits of the whole process, so a test that calls it cannot be parallel.
func enableLimits(args ...string) {
	f := pflag.NewFlagSet("", pflag.PanicOnError)
	isolate.AddFlags(f)
	isolate.AddBudgetFlag(f)

	if err := errors.Join(f.Parse(args), isolate.Enable(f)); err != nil {
		panic(err)
	}
}

func TestEveryStageIsLimited(t *testing.T) {
	t.Cleanup(func() { enableLimits() })

	var copies []string
	for i := range 30 {
		copies = append(copies, fmt.Sprintf(`{"op": "copy", "from": "/data", "path": "/data/x%d"}`, i))
	}

	const (
		buildTime   = "--build-timeout=100ms"
		buildMemory = "--build-memory-mib=1"
	)

	patches := "patches: [{target: {kind: ConfigMap}, patch: '[" + strings.Join(copies, ",") + "]'}]"
	aliases := "a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", 600) + "]\n" // within fileutil.LargeYAML
	nested := strings.Repeat("${A//x/", 12) + "x" + strings.Repeat("}", 12)
	files := filesOf(map[string]string{
		"folder/a.yaml": configMapText("a", "{a: b}"), "folder/kustomization.yaml": "resources: [a.yaml]\n" + patches,
		"chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": configMapText("a", "{a: b}"),
		"loop/Chart.yaml": chartYAML, "loop/templates/a.yaml": "{{ range until 100000 }}{{ range until 100000 }}{{ end }}{{ end }}",
		"inflates/kustomization.yaml": "helmGlobals: {chartHome: ..}\nhelmCharts: [{name: loop}]",
		"aliases/Chart.yaml":          chartYAML + aliases,
	})

	for _, c := range []struct{ definition, flag, want string }{
		{"git: {path: folder}", buildTime, "build the folder: rendering takes too long: the limit is 100ms"},
		{"git: {path: chart}\n" + patches, buildMemory, "spec.images: rendering exceeded the memory limit of 1 MiB"},
		{"git: {path: chart}\nsubstitute: {values: {A: xxxxxxxxxx}}\nvalues: {a: '" + nested + "'}", buildMemory, "spec.values: evaluate"},
		{"git: {path: chart}\nvaluesFiles: [aliases/Chart.yaml]", buildMemory, "aliases/Chart.yaml: parse YAML"},
		{"git: {path: aliases}", buildMemory, "Chart.yaml: parse YAML"},
		{"git: {path: inflates}", "--render-timeout=100ms", "chart loop: render the chart"},
	} {
		enableLimits(c.flag)
		setting, _, _ := strings.Cut(c.flag, "=")

		_, err := new(source.Offline).Render(t.Context(), parseAddon(t, c.definition), files)
		if !isolate.Exceeded(err) || !errors.Is(err, fetch.ErrPermanent) || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), setting) {
			t.Errorf("error = %v, want a permanent one with %q and %s", err, c.want, setting)
		}
	}
}

func TestSlowHostOccupiesNoRenderer(t *testing.T) {
	const builds = 3 // more than the slots of failing add-ons

	var requests atomic.Int32

	var group sync.WaitGroup

	stalled, resume := context.WithCancel(t.Context())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		<-stalled.Done()
		_, _ = io.WriteString(w, configMapText("a", "{a: b}"))
	}))
	t.Cleanup(server.Close)

	files := filesOf(map[string]string{"app/kustomization.yaml": "resources: ['" + server.URL + "/a.yaml']"})

	for range builds {
		group.Go(func() {
			out, err := newOffline(t).Render(isolate.Failing(t.Context()), parseAddon(t, "git: {path: app}"), files)
			if err != nil || len(out.Set.Objects) != 1 {
				t.Errorf("got %d objects and error %v, want 1 object", len(out.Set.Objects), err)
			}
		})
	}

	eventually.Until(t, "all builds wait for the host", func() bool { return requests.Load() >= builds })
	resume()
	group.Wait()

	if got := requests.Load(); got != builds {
		t.Errorf("the host got %d requests, want %d", got, builds)
	}
}

// Each build and its chart exceed the budget, and the build cannot end before the chart has.
func TestLargeRendersCompleteUnderAnyBudget(t *testing.T) {
	t.Cleanup(func() { enableLimits() })
	enableLimits("--memory-budget=1Mi")

	const hoard = `{{ $d := dict }}{{ range until 100 }}{{ $_ := set $d (toString .) (repeat 1000000 "x") }}{{ end }}`

	files := filesOf(map[string]string{
		"chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": hoard + configMapText("a", "{a: b}"),
		"app/kustomization.yaml": "resources: [b.yaml]\nhelmGlobals: {chartHome: ..}\nhelmCharts: [{name: chart}]",
		"app/b.yaml":             configMapText("b", "{a: b}") + "\n" + strings.Repeat("#", 6<<20),
	})

	var group sync.WaitGroup

	for range 2 {
		group.Go(func() {
			out, err := new(source.Offline).Render(t.Context(), parseAddon(t, "git: {path: app}"), files)
			if err != nil || len(out.Set.Objects) != 2 {
				t.Errorf("got %d objects and error %v, want 2 objects", len(out.Set.Objects), err)
			}
		})
	}

	group.Wait()
}

package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"example.com/fairlead/internal/addons/charts"
)

const (
	indexBytes    = 26 << 20
	indexCharts   = 160
	indexVersions = 110
	indexAddons   = 10
)

// roleCharts makes the test binary, run as a child process, resolve several charts of one repository
// concurrently.
const roleCharts = "bench-charts"

// resolvedCharts is the JSON that a roleCharts process prints.
type resolvedCharts struct {
	Digests map[string]string
	Seconds float64
	// MiB is the peak resident memory minus the resident memory at the start.
	MiB float64
}

// BenchmarkChartIndex resolves the charts of 10 add-ons against a 26 MB repository index.
//
// The charts are resolved concurrently from an empty cache. index-fetches includes conditional requests. MiB is the peak
// RSS growth of a dedicated process in the worst round.
func BenchmarkChartIndex(b *testing.B) {
	index := writeIndex(b)
	var fetches atomic.Int64
	repo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fetches.Add(1)
		http.ServeFile(w, r, index)
	}))
	defer repo.Close()
	rounds := 0
	var worst resolvedCharts
	for b.Loop() {
		rounds++
		got := resolveInChild(b, repo.URL, b.TempDir())
		for i := range indexAddons {
			name := chartOfAddon(i)
			if want := "sha256:" + chartDigest(name, indexVersions-1); got.Digests[name] != want {
				b.Fatalf("%s has the digest %s, want %s", name, got.Digests[name], want)
			}
		}
		worst.Seconds, worst.MiB = max(worst.Seconds, got.Seconds), max(worst.MiB, got.MiB)
	}
	b.ReportMetric(0, "ns/op") // would include process startup
	b.ReportMetric(float64(fetches.Load())/float64(rounds), "index-fetches")
	b.ReportMetric(worst.Seconds, "seconds")
	b.ReportMetric(worst.MiB, "MiB")
}

// resolveInChild resolves the charts in a child process, to measure their memory in isolation.
func resolveInChild(b *testing.B, repo, cache string) resolvedCharts {
	b.Helper()
	command := selfCommand(b, roleCharts, repo, cache)
	child := exec.Command(command[0], command[1:]...)
	child.Stderr = os.Stderr
	out, err := child.Output()
	if err != nil {
		b.Fatal(err)
	}
	var got resolvedCharts
	if err := json.Unmarshal(out, &got); err != nil {
		b.Fatal(err)
	}
	return got
}

// runCharts implements roleCharts. Its arguments are the repository URL and the cache directory.
func runCharts(ctx context.Context, args []string) error {
	if len(args) != 2 {
		return fmt.Errorf("want a repository URL and a cache directory, got %q", args)
	}
	f := &charts.Fetcher{Dir: args[1]}
	before, err := ownMemory()
	if err != nil {
		return err
	}
	result := resolvedCharts{Digests: map[string]string{}}
	start := time.Now()
	var mu sync.Mutex
	var all errgroup.Group
	for i := range indexAddons {
		all.Go(func() error {
			name := chartOfAddon(i)
			r, err := f.Resolve(ctx, charts.Source{Repo: args[0], Chart: name}, nil)
			mu.Lock()
			defer mu.Unlock()
			result.Digests[name] = r.Digest
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	result.Seconds = time.Since(start).Seconds()
	after, err := ownMemory()
	if err != nil {
		return err
	}
	result.MiB = after.peak - before.resident
	return json.NewEncoder(os.Stdout).Encode(result)
}

func ownMemory() (memory, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return memory{}, err
	}
	return parseMemory(status)
}

// chartOfAddon spreads the add-ons evenly over the index, from its first chart to its last.
func chartOfAddon(i int) string { return chartOfIndex(i * (indexCharts - 1) / (indexAddons - 1)) }

func chartOfIndex(i int) string { return fmt.Sprintf("chart-%03d", i) }

// chartDigest returns a fake digest. No archive is ever downloaded.
func chartDigest(chart string, version int) string {
	return fmt.Sprintf("%064x", []byte(fmt.Sprintf("%s-%d", chart, version)))
}

// writeIndex writes an index of about indexBytes and returns its path.
func writeIndex(b *testing.B) string {
	b.Helper()
	file, err := os.Create(b.TempDir() + "/index.yaml")
	if err != nil {
		b.Fatal(err)
	}
	out := bufio.NewWriter(file)
	_, _ = out.WriteString("apiVersion: v1\nentries:\n") // Flush returns any error
	writeEntries(out)
	_, _ = out.WriteString("generated: \"2026-01-02T03:04:05Z\"\n")
	if err := out.Flush(); err != nil {
		b.Fatal(err)
	}
	if err := file.Close(); err != nil {
		b.Fatal(err)
	}
	return checkIndexSize(b, file.Name())
}

// writeEntries writes about indexBytes of index entries in Helm's format, with metadata typical of large
// repositories. It ignores write errors, so out must retain them, as bufio.Writer does.
func writeEntries(out io.Writer) {
	// The filler pads each entry to its share of indexBytes. baseSize is an entry's size without it.
	const baseSize = 830
	filler := strings.Repeat("        - kind: added\n          description: \"a: 'change' # and \\\"what\\\" it is\"\n", (indexBytes/indexCharts/indexVersions-baseSize)/71)
	for i := range indexCharts {
		_, _ = fmt.Fprintf(out, "  %s:\n", chartOfIndex(i))
		for v := indexVersions - 1; v >= 0; v-- {
			_, _ = io.WriteString(out, indexEntry(chartOfIndex(i), v, filler))
		}
	}
}

func checkIndexSize(b *testing.B, path string) string {
	b.Helper()
	info, err := os.Stat(path)
	if err != nil {
		b.Fatal(err)
	}
	if size := info.Size(); size < indexBytes*9/10 || size > indexBytes*11/10 {
		b.Fatalf("the index has %d bytes, want about %d", size, indexBytes)
	}
	return path
}

func indexEntry(chart string, version int, filler string) string {
	return fmt.Sprintf(`  - annotations:
      artifacthub.io/changes: |
%s    apiVersion: v2
    appVersion: 1.%d.0
    created: "2026-01-02T03:04:05.678901234Z"
    dependencies:
    - name: common
      repository: oci://registry.example.com/charts
      tags:
      - bitnami-common
      version: 2.x.x
    description: A chart of a benchmark, one of very many.
    digest: %s
    home: https://charts.example.com/%s
    keywords:
    - benchmark
    maintainers:
    - name: nobody
      url: https://example.com
    name: %s
    sources:
    - https://git.example.com/charts/%s
    urls:
    - https://charts.example.com/%s-1.%d.0.tgz
    version: 1.%d.0
`, filler, version, chartDigest(chart, version), chart, chart, chart, chart, version, version)
}

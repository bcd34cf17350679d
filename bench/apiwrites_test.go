package bench

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/client-go/kubernetes"
)

// requestCounts maps the label sets of apiserver_request_total to their values.
type requestCounts map[string]int

var requestClass = regexp.MustCompile(`dry_run="([^"]*)".*resource="([^"]*)",scope="[^"]*",subresource="([^"]*)",verb="([^"]*)"`)

// writes counts the API server's writes so far, except dry runs and Leases.
func (w *world) writes() int {
	w.tb.Helper()
	return w.requests(isWrite)
}

// requests counts the API server's requests so far whose labels match.
func (w *world) requests(matches func(labels string) bool) int {
	w.tb.Helper()
	return w.requestCounts().sum(matches)
}

func (w *world) requestCounts() requestCounts {
	w.tb.Helper()
	c, err := kubernetes.NewForConfig(w.rest)
	w.must("create the API server client", err)
	data, err := c.RESTClient().Get().AbsPath("/metrics").DoRaw(w.ctx)
	w.must("read the metrics of the API server", err)
	counts, err := countRequests(data)
	w.must("read the metrics of the API server", err)
	return counts
}

func countRequests(metrics []byte) (requestCounts, error) {
	counts := requestCounts{}
	for lines := bufio.NewScanner(bytes.NewReader(metrics)); lines.Scan(); {
		labels, value, ok := strings.Cut(lines.Text(), "} ")
		if !ok || !strings.HasPrefix(labels, "apiserver_request_total{") {
			continue
		}
		n, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return nil, fmt.Errorf("%s has %q: %w", labels, value, err)
		}
		counts[labels] = int(n)
	}
	if len(counts) == 0 {
		return nil, errors.New("apiserver_request_total is missing")
	}
	return counts, nil
}

func (c requestCounts) sum(matches func(labels string) bool) (sum int) {
	for labels, n := range c {
		if matches(labels) {
			sum += n
		}
	}
	return sum
}

// breakdown counts the requests since before by verb and resource.
func (c requestCounts) breakdown(before requestCounts) map[string]int {
	classes := map[string]int{}
	for labels, n := range c {
		if m := requestClass.FindStringSubmatch(labels); m != nil && n > before[labels] && isRequest(labels) {
			classes[strings.Replace(m[1], "All", "dry-run:", 1)+m[4]+":"+path.Join(m[2], m[3])] += n - before[labels]
		}
	}
	return classes
}

func isWrite(labels string) bool {
	return has(labels, "verb", "POST", "PUT", "PATCH", "APPLY", "DELETE", "DELETECOLLECTION") &&
		!has(labels, "dry_run", "All") && !has(labels, "group", "coordination.k8s.io", "authentication.k8s.io", "authorization.k8s.io")
}

// isRequest reports whether a label set counts as an ordinary request. Long-running requests and those for
// Leases do not.
func isRequest(labels string) bool {
	return !has(labels, "verb", "WATCH", "CONNECT") && !has(labels, "group", "coordination.k8s.io")
}

// has reports whether the label has one of the values.
func has(labels, name string, values ...string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return strings.Contains(labels, name+`="`+v+`"`) })
}

func TestCountRequests(t *testing.T) {
	got, err := countRequests([]byte(`# TYPE apiserver_request_total counter
apiserver_request_total{code="200",dry_run="",group="",resource="secrets",verb="APPLY"} 2
apiserver_request_total{code="200",dry_run="All",group="",resource="secrets",verb="APPLY"} 10
apiserver_request_total{code="200",dry_run="",group="",resource="secrets",verb="GET"} 100
apiserver_request_total{code="200",dry_run="",group="coordination.k8s.io",resource="leases",verb="PUT"} 1000
apiserver_request_total{code="201",dry_run="",group="apps",resource="deployments",verb="POST"} 1.0e+04
other_total{verb="POST"} 7
`))
	if writes := got.sum(isWrite); err != nil || writes != 10_002 {
		t.Errorf("%d writes, error %v; want 10002", writes, err)
	}
	if _, err := countRequests([]byte("other 1\n")); err == nil {
		t.Error("metrics without request counters are accepted")
	}
}

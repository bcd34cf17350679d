//go:build verify

package install

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestTracing(t *testing.T) {
	t.Parallel()
	traces := &collector{}
	receiver := httptest.NewServer(traces)
	t.Cleanup(receiver.Close)
	temporal, namespace := localtest.Temporal(t)
	in := newInstallation(t, "TEMPORAL_ADDRESS="+temporal, "TEMPORAL_NAMESPACE="+namespace,
		"OTEL_EXPORTER_OTLP_ENDPOINT="+receiver.URL, "OTEL_BSP_SCHEDULE_DELAY=100")
	cert := issue(t, t.TempDir(), "127.0.0.1")
	address := testutil.ReserveAddress(t)
	api := in.api(address, cert, "--leases", filepath.Join(t.TempDir(), "leases.db"))
	worker := in.controller("worker", "--trace-health-probes")
	starter := in.controller("starter", "--leader-elect")
	traces.await(t, "gc.sweep", "RunWorkflow:")
	traces.await(t, "providerhealth.check", "")
	pauseObjectSweep(t, temporal, namespace)

	p := in.awaitReady(in.createProxy("traced"))
	created := traces.await(t, "provider.create", "Reconcile Proxy")
	traces.await(t, "status.patch", "Reconcile Proxy")
	traces.await(t, "kubernetes GET", "Reconcile Proxy")
	traces.await(t, "health.probe", "health.probe")

	const clientTrace = "0af7651916cd43dd8448eb211c80319c"
	awaitOK(t, cert.client(), "https://"+address+"/v1/proxies/"+in.namespace+"/traced",
		"Authorization", "Bearer "+apiToken, "Traceparent", "00-"+clientTrace+"-b7ad6b7169203331-01")
	if got := traces.await(t, "GET /v1/proxies/{namespace}/{name}", ""); got != clientTrace {
		t.Errorf("the API's span is in trace %s, want the client's", got)
	}

	check(t, in.kube.Delete(t.Context(), p))
	in.awaitDeleted(p)
	if traces.await(t, "provider.delete", "") == created {
		t.Error("creation and deletion share a trace")
	}

	for _, c := range []component{api, starter, worker} {
		c.stop() // flushes the spans
		for line := range strings.Lines(c.log()) {
			if !json.Valid([]byte(line)) || strings.Contains(line, "c4nary") {
				t.Errorf("log line is not JSON or contains a secret: %s", line)
			}
		}
	}
	if !strings.Contains(api.log(), `"traceID":"`+clientTrace+`","spanID":"`) {
		t.Error("the API's log lacks the trace and span IDs")
	}
	for _, span := range traces.all() {
		if text := span.String(); strings.Contains(text, "c4nary") || strings.Contains(text, "continue as new") {
			t.Errorf("span contains a secret or reports continue-as-new as an error: %s", text)
		}
		if strings.HasPrefix(span.Name, "kubernetes") && len(span.ParentSpanId) == 0 {
			t.Errorf("a Kubernetes request started a trace: %s", span)
		}
	}
	if in.targetTraced.Load() {
		t.Error("the probe target received a traceparent header")
	}
}

// collector is an OTLP/HTTP receiver.
type collector struct {
	mu    sync.Mutex
	spans []*tracepb.Span
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var data tracepb.TracesData
	body, err := io.ReadAll(r.Body)
	if err != nil || proto.Unmarshal(body, &data) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range data.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			c.spans = append(c.spans, scope.Spans...)
		}
	}
}

func (c *collector) all() []*tracepb.Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spans)
}

// await returns the trace ID of a span called name whose unbroken chain of parents ends at a
// span whose name starts with root.
func (c *collector) await(t *testing.T, name, root string) (traceID string) {
	t.Helper()
	eventually.Sees(t, fmt.Sprintf("span %q descends from %q", name, root), timeout, func() (bool, string) {
		var chains []string
		spans := c.all()
		for _, span := range spans {
			if span.Name != name {
				continue
			}
			chain := ancestry(spans, span)
			if strings.HasPrefix(chain, root) {
				t.Log(chain)
				traceID = hex.EncodeToString(span.TraceId)
				return true, ""
			}
			chains = append(chains, chain)
		}
		return false, strings.Join(chains, "\n")
	})
	return traceID
}

func ancestry(spans []*tracepb.Span, span *tracepb.Span) string {
	for _, parent := range spans {
		if bytes.Equal(parent.SpanId, span.ParentSpanId) {
			return ancestry(spans, parent) + " > " + span.Name
		}
	}
	return span.Name
}

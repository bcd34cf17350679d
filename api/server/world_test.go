package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	clienttesting "k8s.io/client-go/testing"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// world is the test fixture: an API backed by a fake Kubernetes client and a fake clock.
type world struct {
	t       testing.TB
	cluster client.Client
	clock   *clocktesting.FakeClock
	log     *leasetest.Log
	place   *leasetest.Place
	stop    func()
	options server.Options
	handler worldAPI
	events  *events
	// testerTokens is the initial options.Tokens. Until a test replaces it, every request is an operator's.
	testerTokens *tokenstore.Store
	// skipOpenAPI disables the OpenAPI check, for requests that the document does not allow.
	skipOpenAPI bool
}

// worldAPI is the API. If asOperator is true, it adds an operator's token to each request.
type worldAPI struct {
	*server.API

	asOperator bool
}

func (a worldAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if a.asOperator {
		testutil.AsOperator(a.API).ServeHTTP(w, r)
	} else {
		a.API.ServeHTTP(w, r)
	}
}

func newWorld(t testing.TB, objects ...client.Object) *world {
	t.Helper()
	w := newIdleWorld(t, objects...)
	w.stop = leasetest.Run(t, w.options.Elector)
	return w
}

// newIdleWorld returns a world whose elector has not been started.
func newIdleWorld(t testing.TB, objects ...client.Object) *world {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, clock: clocktesting.NewFakeClock(start), log: &leasetest.Log{}, place: leasetest.NewPlace()}

	// The default tracker records managed fields, which takes milliseconds for each write.
	tracker := clienttesting.NewObjectTracker(scheme, serializer.NewCodecFactory(scheme).UniversalDecoder())
	w.cluster = fake.NewClientBuilder().WithScheme(scheme).WithObjectTracker(tracker).WithObjects(objects...).WithStatusSubresource(&crawl.Proxy{}).Build()
	log := slog.New(slog.NewJSONHandler(w.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	w.options = server.Options{
		Elector: leader.New(leader.Options{
			Place: w.place, Log: log,
			Engine: lease.Options{
				Clock: w.clock, Jitter: func() float64 { return 0 },
				CooldownStarted: func(target string, cause lease.Cause) { w.handler.CountCooldown(target, cause) },
			},
			Notify: func(ctx context.Context, n lease.Notice) error { return w.handler.Notify(ctx, n) },
		}),
		Secrets: w.cluster, Objects: w.cluster, Workflows: &signalRecorder{}, Log: log, Clock: w.clock,
	}
	w.testerTokens = w.openTokens(testutil.TokensFile(t))
	w.options.Tokens = w.testerTokens
	w.build()
	return w
}

// build recreates the handler. Call it after changing the options.
func (w *world) build() {
	w.t.Helper()
	w.options.Metrics = prometheus.NewRegistry()
	h, err := server.New(w.options)
	if err != nil {
		w.t.Fatal(err)
	}
	w.handler = worldAPI{API: h, asOperator: w.options.Tokens == w.testerTokens}

	w.events = &events{cluster: w.cluster}
	if err := h.Watch(w.t.Context(), w.events); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) logs(text string) bool { return strings.Contains(w.log.String(), text) }

func (w *world) advance(d time.Duration) { w.clock.Step(d) }

func (w *world) engine() *lease.Engine {
	w.t.Helper()

	e, err := w.options.Elector.Engine()
	if err != nil {
		w.t.Fatal(err)
	}
	return e
}

// counts returns the number of active leases by proxy UID.
func (w *world) counts() map[string]int {
	w.t.Helper()
	counts, err := w.engine().Counts(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	return counts
}

// active returns the total number of active leases.
func (w *world) active() int {
	active, _ := w.engine().Totals()
	return active
}

// reply is an HTTP response.
type reply struct {
	code   int
	header http.Header
	text   string
}

func (r reply) into(t testing.TB, v any) {
	t.Helper()
	if err := json.Unmarshal([]byte(r.text), v); err != nil {
		t.Fatalf("%d %q: %v", r.code, r.text, err)
	}
}

// field returns a field of the JSON response body.
func (r reply) field(t testing.TB, name string) any {
	t.Helper()
	var v map[string]any
	r.into(t, &v)
	return v[name]
}

// do sends a request in process, after applying edits to it.
func (w *world) do(method, path, body string, edits ...func(*http.Request)) reply {
	w.t.Helper()
	r := httptest.NewRequestWithContext(w.t.Context(), method, path, strings.NewReader(body))
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for _, edit := range edits {
		edit(r)
	}
	recorder := httptest.NewRecorder()
	sent := r.Clone(w.t.Context())
	w.handler.ServeHTTP(recorder, r)
	resp := recorder.Result()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	got := reply{resp.StatusCode, resp.Header, string(text)}
	if !w.skipOpenAPI {
		wantDocumented(w.t, sent, body, got)
	}
	return got
}

func withBearer(token string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+token) }
}

// lease acquires a lease and returns its id.
func (w *world) lease(body string, edits ...func(*http.Request)) string {
	w.t.Helper()
	r := w.do(http.MethodPost, "/v1/leases", body, edits...)
	if r.code != http.StatusCreated {
		w.t.Fatalf("acquire: %d %s", r.code, r.text)
	}
	id, ok := r.field(w.t, "leaseID").(string)
	if !ok || id == "" {
		w.t.Fatalf("acquire: no leaseID in %s", r.text)
	}
	return id
}

func proxy(name string, edits ...func(*crawl.Proxy)) *crawl.Proxy {
	p := &crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: name, UID: types.UID("uid-" + name)},
		Spec: crawl.ProxySpec{
			Mode: crawl.ModeManaged, Provider: "local", MaxLeases: 2, Attributes: map[string]string{"region": "eu"},
		},
		Status: crawl.ProxyStatus{
			Phase: crawl.PhaseReady, IP: "127.64.0.1", Port: 3128, LatencyMillis: 7, ExitIP: "127.64.0.1",
			Conditions: []metav1.Condition{
				{Type: crawl.ConditionHealthy, Status: metav1.ConditionTrue, Reason: "Healthy"},
				{Type: crawl.ConditionReady, Status: metav1.ConditionTrue, Reason: "Ready"},
			},
		},
	}
	// Proxies with the same exit address share their bans.
	if name != "demo" && name != "a" {
		p.Status.ExitIP = fmt.Sprintf("127.64.%d.%d", len(name), name[len(name)-1])
	}
	for _, edit := range edits {
		edit(p)
	}
	return p
}

func region(r string) func(*crawl.Proxy) {
	return func(p *crawl.Proxy) { p.Spec.Attributes = map[string]string{"region": r} }
}

func unhealthy(p *crawl.Proxy) {
	p.Status.Phase = crawl.PhaseUnhealthy
	for i := range p.Status.Conditions {
		p.Status.Conditions[i].Status, p.Status.Conditions[i].Reason = metav1.ConditionFalse, "Dead"
	}
}

// storedVersion is the resourceVersion that the fake client gives its initial objects.
const storedVersion = "999"

func withCredentials(p *crawl.Proxy) { withAuthSecret("proxy-auth")(p) }

func authSecret() *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "proxy-auth", Labels: map[string]string{crawl.LabelCloudInit: "true"}},
		Data:       map[string][]byte{"username": []byte("robot"), "password": []byte("c4nary")},
	}
}

// edit changes the status of a stored proxy and delivers the update event.
func (w *world) edit(name string, change func(*crawl.Proxy)) {
	w.t.Helper()
	p := w.stored(name)
	change(p)
	if err := w.cluster.Status().Update(context.Background(), p); err != nil {
		w.t.Fatal(err)
	}
	w.events.handler.OnUpdate(nil, w.stored(name))
}

func (w *world) stored(name string) *crawl.Proxy {
	w.t.Helper()
	var p crawl.Proxy
	if err := w.cluster.Get(context.Background(), client.ObjectKey{Namespace: "crawl", Name: name}, &p); err != nil {
		w.t.Fatal(err)
	}
	return &p
}

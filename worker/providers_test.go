package worker

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/wire"
)

// placeProvider is a provider that implements only Places.
type placeProvider struct {
	provider.Provider
	place string
}

func (s *placeProvider) Places(context.Context, string, *crawl.ProxySpec) ([]string, error) {
	return []string{s.place}, nil
}

func registry(t *testing.T, path, content string) *provider.Registry {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	build := func(_ string, settings json.RawMessage) (provider.Provider, error) {
		s := struct {
			Place string `json:"place"`
			Room  int    `json:"room"`
		}{}
		err := provider.DecodeSettings(settings, &s)
		return &placeProvider{place: s.Place}, err
	}
	r, err := provider.Load(path, map[string]provider.Builder{"process": build}, localtest.Quiet())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// wakeRecorder records the names of the Proxies that are signalled. If fail is set, the first signal returns
// it.
type wakeRecorder struct {
	mu    sync.Mutex
	names []string
	fail  error
}

func (w *wakeRecorder) Changed(_ context.Context, ref wire.ProxyRef) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.fail; err != nil {
		w.fail = nil
		return err
	}
	w.names = append(w.names, ref.Name)
	return nil
}

func (w *wakeRecorder) uniqueNames() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(w.names)))
}

func (w *wakeRecorder) count(name string) (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, woke := range w.names {
		if woke == name {
			n++
		}
	}
	return n
}

// proxyWithStatus returns a Managed Proxy of the given provider. Its status has a Provisioned condition with
// reason and an instance in place, each unless the argument is empty.
func proxyWithStatus(name, providerName, reason, place string) *crawl.Proxy {
	p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: "crawlers", Name: name}, Spec: crawl.ProxySpec{Mode: crawl.ModeManaged, Provider: providerName}}
	if reason != "" {
		p.Status.Conditions = []metav1.Condition{{Type: crawl.ConditionProvisioned, Reason: reason}}
	}
	if place != "" {
		p.Status.Instances = []crawl.InstanceRecord{{Provider: providerName, Place: place, Name: "proxy-x", Incarnation: 1}}
	}
	return p
}

func paused(p *crawl.Proxy) *crawl.Proxy {
	p.Annotations = map[string]string{crawl.AnnotationPaused: "true"}
	return p
}

func deleting(p *crawl.Proxy) *crawl.Proxy {
	p.DeletionTimestamp, p.Finalizers = &metav1.Time{Time: time.Unix(1, 0)}, []string{crawl.Finalizer}
	return p
}

// wakeLoop is a running WakeMoved whose scans the test triggers.
type wakeLoop struct {
	wakeRecorder
	file   string
	pauses chan time.Time
}

const onePlace = "providers: [{name: here, type: process, process: {place: /a}}]"

func wakeMoved(t *testing.T, fail error, objects ...client.Object) *wakeLoop {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	w := &wakeLoop{wakeRecorder: wakeRecorder{fail: fail}, file: filepath.Join(t.TempDir(), "providers.yaml"), pauses: make(chan time.Time)}
	o := WakeOptions{
		Cache: fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).Build(),
		Wake:  w, Log: localtest.Quiet(),
		After:     func(time.Duration) <-chan time.Time { return w.pauses },
		Providers: registry(t, w.file, onePlace),
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { WakeMoved(ctx, o) })
	running.Go(func() { _ = o.Providers.Follow(ctx) }) // returns when ctx is cancelled
	t.Cleanup(func() { cancel(); running.Wait() })
	return w
}

// tick triggers n scans.
func (w *wakeLoop) tick(n int) {
	for range n {
		w.pauses <- time.Time{}
	}
}

func TestWakeMovedSignalsAffectedProxies(t *testing.T) {
	w := wakeMoved(t, errors.New("Temporal is unavailable"),
		proxyWithStatus("new", "here", "", ""),
		proxyWithStatus("up", "here", wire.ReasonCreated, "/a"),
		proxyWithStatus("elsewhere", "here", wire.ReasonCreated, "/former"),
		proxyWithStatus("back", "here", wire.ReasonUnavailable, "/a"),
		proxyWithStatus("lost", "gone", wire.ReasonCreated, "/a"),
		proxyWithStatus("still-lost", "gone", wire.ReasonUnavailable, "/a"),
		proxyWithStatus("refused", "here", wire.ReasonPermanent, "/a"),
		proxyWithStatus("no-room", "here", wire.ReasonQuota, "/a"),
		proxyWithStatus("refused-elsewhere", "here", wire.ReasonPermanent, "/former"),
		paused(proxyWithStatus("paused-lost", "gone", wire.ReasonPaused, "/a")),
		paused(proxyWithStatus("paused-elsewhere", "here", wire.ReasonPaused, "/former")),
		deleting(proxyWithStatus("deleting-lost", "gone", wire.ReasonDeleting, "/a")),
		proxyWithStatus("wrong-cluster", "gone", wire.ReasonWrongCluster, "/a"),
		deleting(proxyWithStatus("wrong-cluster-deleting", "gone", wire.ReasonWrongCluster, "/a")),
	)
	w.tick(20) // an affected Proxy is signalled until its status reflects the change
	if diff := cmp.Diff([]string{"back", "elsewhere", "lost", "refused-elsewhere", "wrong-cluster", "wrong-cluster-deleting"}, w.uniqueNames()); diff != "" {
		t.Errorf("woken (-want +got):\n%s", diff)
	}
	for _, name := range []string{"refused-elsewhere", "wrong-cluster"} {
		if n := w.count(name); n > 2 {
			t.Errorf("%s was woken %d times after one start", name, n)
		}
	}
	if n := w.count("back"); n < 19 {
		t.Errorf("a Proxy that is still waiting was woken %d times in 20 checks", n)
	}
}

func TestSettingsChangeSignalsRejectedProxiesOnce(t *testing.T) {
	w := wakeMoved(t, nil,
		proxyWithStatus("up", "here", wire.ReasonCreated, "/a"),
		proxyWithStatus("refused", "here", wire.ReasonPermanent, "/a"),
		proxyWithStatus("no-room", "here", wire.ReasonQuota, "/a"),
		paused(proxyWithStatus("paused", "here", wire.ReasonPermanent, "/a")),
	)
	w.tick(3)
	if got := w.uniqueNames(); len(got) > 0 {
		t.Errorf("a start woke %v", got)
	}
	if err := os.WriteFile(w.file, []byte("providers: [{name: here, type: process, process: {place: /a, room: 7}}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); len(w.uniqueNames()) < 2; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the new settings woke %v only", w.uniqueNames())
		}
	}
	w.tick(3)
	for _, name := range []string{"refused", "no-room"} {
		if n := w.count(name); n != 1 {
			t.Errorf("%s was woken %d times", name, n)
		}
	}
	if diff := cmp.Diff([]string{"no-room", "refused"}, w.uniqueNames()); diff != "" {
		t.Errorf("woken (-want +got):\n%s", diff)
	}
}

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	temporalclient "go.temporal.io/sdk/client"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/kube"
)

// client returns the Kubernetes client of the current run. It is not safe for concurrent use.
func (s *stack) client() client.WithWatch {
	s.t.Helper()
	if s.kube == nil {
		config, err := kube.Load(s.kubeconfig)
		if err != nil {
			s.t.Fatal(err)
		}
		s.kube = localtest.Client(s.t, config)
	}
	return s.kube
}

// proxy reads a Proxy in the default namespace. If it does not exist, the result has an empty name.
func (s *stack) proxy(name string) *crawl.Proxy {
	s.t.Helper()
	var p crawl.Proxy
	if err := s.client().Get(s.t.Context(), client.ObjectKey{Namespace: "default", Name: name}, &p); client.IgnoreNotFound(err) != nil {
		s.t.Fatal(err)
	}
	return &p
}

// watchProxies watches the Proxies in namespace default. Unlike polling, it sees short-lived states.
func (s *stack) watchProxies() watch.Interface {
	s.t.Helper()
	// Without a resourceVersion, the watch fails while the API server's cache lags.
	w, err := s.client().Watch(s.t.Context(), &crawl.ProxyList{}, &client.ListOptions{Namespace: "default", Raw: &metav1.ListOptions{ResourceVersion: "0"}})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(w.Stop)
	return w
}

// await returns as soon as the watch delivers a Proxy that satisfies wanted.
func await(t *testing.T, w watch.Interface, what string, wanted func(*crawl.Proxy) bool) {
	t.Helper()
	var last crawl.ProxyStatus
	deadline := time.After(2 * time.Minute)
	for {
		select {
		case e, open := <-w.ResultChan():
			p, ok := e.Object.(*crawl.Proxy)
			if !open || !ok {
				t.Fatalf("the watch ended with %v while waiting for %s; last seen: %+v", e.Object, what, last)
			}
			if wanted(p) {
				return
			}
			last = p.Status
		case <-deadline:
			t.Fatalf("not within 2m: %s; last seen: %+v", what, last)
		}
	}
}

// processes returns the /proc path and command line of each forward proxy of this stack.
func (s *stack) processes() []string {
	s.t.Helper()
	entries, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		s.t.Fatal(err)
	}
	var found []string
	for _, e := range entries {
		data, err := os.ReadFile(e) // #nosec G304 -- of /proc
		if err != nil {
			continue // the process exited
		}
		words := strings.ReplaceAll(string(data), "\x00", " ")
		if strings.Contains(words, " proxy ") && strings.Contains(words, s.dir) {
			found = append(found, strings.TrimSuffix(filepath.Dir(e), "/")+" "+words)
		}
	}
	return found
}

// temporal connects to the stack's Temporal.
func (s *stack) temporal() temporalclient.Client {
	s.t.Helper()
	return localtest.DialTemporal(s.t, s.temporalAddress, s.temporalNamespace)
}

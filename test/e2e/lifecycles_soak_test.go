//go:build soak

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakNamespaceDeletionAndRemedies(t *testing.T) {
	t.Parallel()
	s := newStackOnSharedTemporal(t)
	s.program = filepath.Join(t.TempDir(), "fairlead")
	install(t, program, s.program)
	s.start()
	deleteNamespaceWithProxies(t, s)
	followRemedies(t, s)
	s.stop() // stop first, or the worker would recreate the instances that the cleanup deletes
}

func deleteNamespaceWithProxies(t *testing.T, s *stack) {
	c := s.client()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "fleet"}}
	if err := c.Create(t.Context(), ns); err != nil {
		t.Fatal(err)
	}
	for i := range 5 {
		p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: "fleet", Name: fmt.Sprintf("p%d", i)}, Spec: crawl.ProxySpec{Provider: "process"}}
		if err := c.Create(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	external := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: "fleet", Name: "external"}, Spec: crawl.ProxySpec{
		Mode: crawl.ModeExternal, Endpoint: &crawl.Endpoint{Host: "127.0.0.1", Port: 1},
	}}
	if err := c.Create(t.Context(), external); err != nil {
		t.Fatal(err)
	}
	eventually.Sees(t, "five processes", 3*time.Minute, func() (bool, string) { return len(s.processes()) == 5, fmt.Sprint(s.processes()) })
	if err := c.Delete(t.Context(), ns); err != nil {
		t.Fatal(err)
	}
	eventually.Sees(t, "the namespace is gone", 3*time.Minute, func() (bool, string) {
		err := c.Get(t.Context(), client.ObjectKeyFromObject(ns), ns)
		return apierrors.IsNotFound(err), fmt.Sprintf("%+v", ns.Status)
	})
	if left := s.processes(); len(left) > 0 {
		t.Errorf("processes left behind: %v", left)
	}
}

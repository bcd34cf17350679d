package worker

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/probe"
)

// A probe without its CA would fail the TLS handshake, and a working proxy would count as dead.
func TestMissingCAIsNotBlamedOnTheProxy(t *testing.T) {
	p := &prober{ProbeOptions: ProbeOptions{DefaultURL: "https://127.0.0.1:1/"}}
	proxy := &crawl.Proxy{Spec: crawl.ProxySpec{
		Mode:        crawl.ModeExternal,
		Endpoint:    &crawl.Endpoint{Host: "127.0.0.1", Port: 1},
		HealthCheck: &crawl.HealthCheck{CASecretRef: &crawl.LocalSecretRef{Name: "missing"}},
	}}

	got, _ := p.target(t.Context(), fake.NewFakeClient(), proxy)
	if got.Problem == nil || got.Problem.Verdict != probe.Misconfigured {
		t.Errorf("problem = %+v, want the verdict %s", got.Problem, probe.Misconfigured)
	}
}

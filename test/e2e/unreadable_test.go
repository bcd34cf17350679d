//go:build verify

package e2e

import (
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const crawlObject = `{apiVersion: crawl.example.com/v1alpha1, kind: %s, metadata: {namespace: %s, name: %s}, spec: {%s}}`

// damage is an edit that makes a working object unreadable, and that the CRD refuses.
type damage struct{ crd, name, field, patch string }

var damages = []damage{
	{"proxies.crawl.example.com", "fixed", "spec.maxLeases", `{"spec":{"maxLeases":4294967296}}`},
	{"proxies.crawl.example.com", "deleted", "spec.port", `{"spec":{"port":4294967296,"kubernetes":{"resources":{"limits":{"cpu":"1e-999999999"}}}}}`},
	{"proxies.crawl.example.com", "bad-status", "status.lastHealthCheckTime", `{"status":{"lastHealthCheckTime":"today"}}`},
	{"proxypools.crawl.example.com", "damaged", "spec.maxSurge", `{"spec":{"maxSurge":3000000000}}`},
	{"addons.rendimiento.ai", "damaged", "spec.hookTimeout", `{"spec":{"hookTimeout":4294967296}}`},
	{"gitsyncs.rendimiento.ai", "damaged", "status.syncedAt", `{"status":{"syncedAt":"today"}}`},
}

// TestUnreadableObjects damages working objects, and then corrects or deletes them.
func TestUnreadableObjects(t *testing.T) {
	t.Parallel()

	s := newStackOnSharedTemporal(t)
	s.start()
	s.createObjectsToDamage()
	instances := s.processes()
	s.storeDamages()
	s.checkRecoveryFromDamages(instances)
}

func (s *stack) createObjectsToDamage() {
	for _, name := range []string{"fixed", "deleted", "bad-status"} {
		s.createObject(crawlObject, "Proxy", "default", name, "provider: process, attributes: {damaged: 'yes'}")
	}

	s.createObject(crawlObject, "ProxyPool", "default", "damaged", "replicas: 1, template: {spec: {provider: process}}")

	repo := testutil.NewGitRepo(s.t, map[string]string{"app/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: damaged}\n"}).Serve().URL
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: damaged}, spec: {repo: %q}}`, repo)
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: damaged}, spec: {namespace: default, source: {git: {repo: %q, path: app}}}}`, repo)
	s.kubectl("wait", "--for=condition=Ready", "--timeout=2m", "proxy/fixed", "proxy/deleted", "proxy/bad-status", "proxypool/damaged", "radd/damaged")
}

// storeDamages stores each damage under a schema that admits everything, and then restores the schema.
func (s *stack) storeDamages() {
	setSchema := func(crd, schema string) {
		s.kubectl("patch", "crd", crd, "--type=json", "-p", `[{"op":"replace","path":"/spec/versions/0/schema","value":`+schema+`}]`)
	}
	schemas := map[string]string{}

	for _, d := range damages {
		if schemas[d.crd] == "" {
			schemas[d.crd] = s.kubectl("get", "crd", d.crd, "-o", "jsonpath={.spec.versions[0].schema}")
			setSchema(d.crd, `{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}`)
		}

		args := []string{"--kubeconfig", s.kubeconfig, "patch", d.crd, d.name, "--type=merge", "-p", d.patch}
		if strings.HasPrefix(d.field, "status") {
			args = append(args, "--subresource=status")
		}

		eventually.Sees(s.t, "the damage is admitted", time.Minute, func() (bool, string) {
			out, err := exec.Command(localtest.Program(s.t, "kubectl"), args...).CombinedOutput() // #nosec G204 -- built by make

			return err == nil, string(out)
		})
	}

	for crd, schema := range schemas {
		setSchema(crd, schema)
	}
}

func (s *stack) checkRecoveryFromDamages(instances []string) {
	eventually.Sees(s.t, "the status and an Event name each field", time.Minute, func() (bool, string) {
		status, _ := s.tryFairlead("status")
		events := s.kubectl("get", "events", "--field-selector=reason=Unreadable,type=Warning")
		unnamed := func(d damage) bool { return !strings.Contains(status, d.field) || !strings.Contains(events, d.field) }

		return !slices.ContainsFunc(damages, unnamed), status + events
	})

	const request = `{"selector":{"damaged":"yes"}}`

	if code, answer := s.request(http.MethodPost, "/v1/leases", request); code != http.StatusConflict {
		s.t.Errorf("a lease on an unreadable Proxy got %d %s, want 409", code, answer)
	}

	lease, _ := s.acquire(`{"selector":{"pool":"damaged"}}`)
	s.release(lease)

	s.kubectl("patch", "proxy/fixed", "--type=merge", "-p", `{"spec":{"maxLeases":4}}`)
	eventually.Until(s.t, "the corrected Proxy is reconciled", func() bool {
		p := s.proxy("fixed")

		return p.Status.ObservedGeneration == p.Generation
	})

	lease, _ = s.acquire(request)
	s.release(lease)

	if got := s.processes(); !slices.Equal(got, instances) {
		s.t.Errorf("instances = %v, want %v", got, instances)
	}

	s.kubectl("delete", "--timeout=2m", "proxy/fixed", "proxy/deleted", "proxy/bad-status", "proxypool/damaged", "radd/damaged", "gitsync/damaged")
	s.kubectl("delete", "configmap/damaged") // fails unless the Addon has left it

	if left := s.processes(); len(left) > 0 {
		s.t.Errorf("instances after the deletion = %v, want none", left)
	}
}

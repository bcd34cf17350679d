//go:build soak && node

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// TestSoakNodeBrokenUpgradesAreFailedOperations pushes five broken upgrades without automatic rollback, and deploys each
// with one signal.
func TestSoakNodeBrokenUpgradesAreFailedOperations(t *testing.T) {
	s := newNodeStack(t, 79)
	s.start()

	url, _ := chartRepository(t, "test/e2e/testdata/faults")
	definition := func(name, fault string) map[string]string {
		const format = "{name: %s, namespace: fault-%[1]s, createNamespace: true, remediation: {timeout: 50s}, values: {fault: %s}, helm: {repo: %q, chart: faults, version: 1.2.3}}"

		return map[string]string{"addons/" + name + ".yaml": fmt.Sprintf(format, name, fault, url)}
	}

	repo := testutil.NewGitRepo(t, map[string]string{"README.md": "The add-ons."})
	for _, f := range podFaults {
		repo.Push("Add "+f.name, definition(f.name, "none"))
	}

	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: faults}, spec: {repo: %q, interval: 1h}}`, repo.Serve().URL)
	s.kubectl("wait", "--for=condition=Ready", "gitsync/faults", "--timeout=60s")

	for _, f := range podFaults {
		s.kubectl("wait", "--for=condition=Ready", "radd/"+f.name, "--timeout=180s")
	}

	temporal := s.temporal()
	field := func(name, path string) string { return s.kubectl("get", "radd/"+name, "-o", "jsonpath={"+path+"}") }
	workflowOf := func(name string) string {
		return wire.AddonID(wire.AddonRef{Name: name, UID: field(name, ".metadata.uid")})
	}

	for _, f := range podFaults {
		id := workflowOf(f.name)
		began := time.Now()

		repo.Push("Break "+f.name, definition(f.name, f.name))

		if err := temporal.SignalWorkflow(t.Context(), id, "", wire.SignalSync, nil); err != nil {
			t.Fatal(err)
		}

		eventually.Within(t, "the commit is deployed", 10*time.Second, func() bool { return field(f.name, ".status.releaseRevision") == "2" })
		t.Logf("%s was deployed %.1f s after the push began", f.name, time.Since(began).Seconds())
	}

	for _, f := range podFaults {
		s.kubectl("wait", "--for=jsonpath={.status.releaseHealth.result}=Unhealthy", "radd/"+f.name, "--timeout=180s")
		localtest.ExpectOperations(t, temporal, workflowOf(f.name), "sync Completed, sync Failed")

		err := temporal.GetWorkflow(t.Context(), field(f.name, ".status.operation"), "").Get(t.Context(), nil)
		if !strings.Contains(fmt.Sprint(err), f.cause) {
			t.Errorf("the operation of %s failed with %v, want %q", f.name, err, f.cause)
		}
	}
}

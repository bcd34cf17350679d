//go:build soak

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.temporal.io/api/workflowservice/v1"

	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/workflows/addon"
	"example.com/fairlead/workflows/proxy"
)

const (
	downgradeAddon = `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: %[1]s},
  spec: {namespace: default, remediation: {rollback: true, timeout: 30m}, source: {git: {repo: %[2]q, path: %[1]s}}}}`
	downgradeHook = `{apiVersion: batch/v1, kind: Job, metadata: {name: migrate, annotations: {helm.sh/hook: pre-install}},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: migrate, image: migrate}]}}}}`
	downgradeWorkload = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web},
  spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:%d"}]}}}}`
)

// TestSoakDowngrade lets a worker with higher plan versions start a hook, a health wait and a proxy's creation, and then
// goes back to the binary under test.
func TestSoakDowngrade(t *testing.T) {
	t.Parallel()

	s := newStack(t)
	cloud := s.useExternalEmulator()

	// A sweep must not be what restarts a workflow.
	s.flags = append(s.flags, "--sweep-interval=1h", "--addon-sweep-interval=1h")
	s.program = buildNextRelease(t)
	s.start()

	repo := testutil.NewGitRepo(t, map[string]string{
		"hooked/Chart.yaml":          "{apiVersion: v2, name: hooked, version: 1.0.0}",
		"hooked/templates/hook.yaml": downgradeHook,
		"hooked/templates/app.yaml":  "{apiVersion: v1, kind: ConfigMap, metadata: {name: hooked}}",
		"checked/v1/web.yaml":        fmt.Sprintf(downgradeWorkload, 1),
		"checked/v2/web.yaml":        fmt.Sprintf(downgradeWorkload, 2),
	}).Serve().URL

	s.createObject(downgradeAddon, "hooked", repo)
	s.createObject(strings.Replace(downgradeAddon, "path: %[1]s", "path: %[1]s/v1", 1), "checked", repo)
	s.kubectl("wait", "--for=create", "--timeout=2m", "job/migrate")
	s.kubectl("wait", "--for=create", "--timeout=2m", "deployment/web")
	hook := s.kubectl("get", "job/migrate", "-o", "jsonpath={.metadata.uid}")

	s.finishRollout()
	s.kubectl("wait", "--for=condition=Ready", "--timeout=2m", "radd/checked")
	s.kubectl("patch", "radd/checked", "--type=merge", "-p", `{"spec":{"source":{"git":{"path":"checked/v2"}}}}`)
	s.kubectl("wait", "--for=jsonpath={.status.sync.healthyBy}", "--timeout=2m", "radd/checked")

	inserted := make(chan struct{})

	cloud.SetFaults(func(gce.Call) gce.Fault { return gce.Fault{Hold: inserted} })
	s.createObject(`{apiVersion: v1, kind: Secret, metadata: {namespace: default, name: login, labels: {crawl.example.com/cloud-init: "true"}},
		stringData: {username: crawler, password: example}}`)
	s.createObject(crawlObject, "Proxy", "default", "vm", "provider: gcp, authSecretRef: {name: login}, "+
		"gcp: {zones: [europe-west1-b], machineType: e2-micro, image: projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-amd64}")
	eventually.Sees(t, "the VM is being created", time.Minute, func() (bool, string) {
		return cloud.Calls()["instances.insert"] > 0, s.kubectl("get", "proxy/vm", "-o", "jsonpath={.status}")
	})

	s.stop()
	s.program = program
	s.start()

	close(inserted)
	s.finishRollout()
	s.kubectl("patch", "job/migrate", "--subresource=status", "-p", fmt.Sprintf(`{"status":{"succeeded":1,"startTime":%[1]q,"completionTime":%[1]q,
		"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}}`, time.Now().Format(time.RFC3339)))

	eventually.Sees(t, "the status names the cause", 5*time.Minute, func() (bool, string) {
		out := s.fairlead("status")

		return strings.Contains(out, "but the run uses version"), out
	})

	s.kubectl("wait", "--for=jsonpath={.status.phase}=Synced", "--timeout=5m", "radd/hooked", "radd/checked")
	s.kubectl("wait", "--for=condition=Ready", "--timeout=5m", "proxy/vm")

	for _, name := range []string{"hooked", "checked", "vm"} {
		s.awaitActivity(name, "restarted the workflow")
	}

	if got := s.kubectl("get", "job/migrate", "-o", "jsonpath={.metadata.uid}"); got != hook {
		t.Errorf("the hook's Job has the UID %s, want %s: it ran again", got, hook)
	}

	if got := s.kubectl("get", "deployment/web", "-o", "jsonpath={..image}"); got != "web:2" {
		t.Errorf("the image is %s, want web:2", got)
	}

	if vms := cloud.VMs(); len(vms) != 1 {
		t.Errorf("VMs = %v, want one", vms)
	}

	s.kubectl("delete", "proxy/vm", "--timeout=5m")

	if left := cloud.Resources(); len(left) > 0 {
		t.Errorf("the cloud still has %v", left)
	}

	s.awaitNoOperation()
}

// buildNextRelease builds the binary with higher plan versions.
func buildNextRelease(t *testing.T) string {
	dir := t.TempDir()
	overlay := map[string]string{}

	for file, version := range map[string]int{"workflows/addon/version.go": addon.Version, "workflows/proxy/versions.go": proxy.Version} {
		source, err := os.ReadFile(file) // #nosec G304 -- of the repository
		if err != nil {
			t.Fatal(err)
		}

		raised := strings.Replace(string(source), fmt.Sprint("const Version = ", version), fmt.Sprint("const Version = ", version+1), 1)
		write(t, dir, map[string]string{filepath.Base(file): raised})
		overlay[file] = filepath.Join(dir, filepath.Base(file))
	}

	data, err := json.Marshal(map[string]map[string]string{"Replace": overlay})
	if err != nil {
		t.Fatal(err)
	}

	write(t, dir, map[string]string{"overlay.json": string(data)})

	binary := filepath.Join(dir, "fairlead")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-overlay", filepath.Join(dir, "overlay.json"), "-o", binary, ".") // #nosec G204 -- paths of the test

	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the next release: %v\n%s", err, out)
	}

	return binary
}

// finishRollout reports the Deployment web as available, as its controller would.
func (s *stack) finishRollout() {
	generation := s.kubectl("get", "deployment/web", "-o", "jsonpath={.metadata.generation}")

	s.kubectl("patch", "deployment/web", "--subresource=status", "-p", `{"status":{"observedGeneration":`+generation+`,
		"replicas":1,"updatedReplicas":1,"readyReplicas":1,"availableReplicas":1,
		"conditions":[{"type":"Available","status":"True"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}}`)
}

func (s *stack) awaitNoOperation() {
	eventually.Sees(s.t, "no operation is running", time.Minute, func() (bool, string) {
		list, err := s.temporal().ListWorkflow(s.t.Context(), &workflowservice.ListWorkflowExecutionsRequest{
			Query: `ExecutionStatus = "Running" AND WorkflowType IN ("SyncAddon", "CreateProxy", "DeleteProxy")`,
		})

		return err == nil && len(list.GetExecutions()) == 0, fmt.Sprint(list, err)
	})
}

//go:build soak && node

package install

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

func TestSoakNodeUpgradeFromRelease(t *testing.T) {
	const released = string(compat.Newest)

	r := newRelease(t)
	loadFairleadImage(t, localtest.Program(t, compat.Newest.Program()), released)

	run(t, "helm", r.helmArgs("install", releasedChart(t, compat.Newest), "--set=image.tag="+released,
		"--set=temporal.evaluation.volume.existingClaim="+r.createHistoryClaim())...)
	r.createPool("first")
	token := r.token("crawler")
	r.crawlThroughPool(token)

	creation := r.kubectl("get", "proxies", "--namespace=default", "--output=jsonpath={.items[0].status.operation}")

	for _, step := range [][]string{
		{"upgrade", "fairlead", chartDir, "--reuse-values", "--set=image.tag=dev"},
		{"rollback", "fairlead"},
	} {
		t.Log("helm", step[0])
		run(t, "helm", r.scoped(append(step, "--wait", "--timeout=2m"))...)
		r.awaitRollout()
		r.crawlThroughPool(token)
		r.checkPermissions()

		if history := r.temporal("workflow", "show", "--workflow-id", creation); !strings.Contains(history, "WorkflowExecutionStarted") {
			t.Errorf("history of %s after helm %s = %q, want its events", creation, step[0], history)
		}
	}
}

// createHistoryClaim returns the name of a new claim for Temporal's database. The cluster has no StorageClass.
func (r *release) createHistoryClaim() string {
	r.vars["HISTORY"] = r.t.TempDir()
	check(r.t, os.Chmod(r.vars["HISTORY"], 0o777)) // fsGroup does not apply to hostPath volumes
	r.kubectl("apply", "--filename", r.expand("testdata/history-volume.yaml"))

	return "history"
}

func TestSoakNodeGatewayBridgesAnUpgradeAndItsRollback(t *testing.T) {
	r := newRelease(t)
	loadFairleadImage(t, localtest.Fairlead(t), "next")
	loadHostPrograms(t, "localhost/sleep:dev", `{"Entrypoint":["/bin/sleep"]}`, "/bin/sleep")

	// The init container stands in for a volume that moves to another node. It takes longer than a request waits.
	r.values = []string{tempFile(t, fmt.Sprintf(`
api:
  targets: [{target: %q, perMinute: 600}]
  podSpec:
    initContainers:
      - name: slow
        image: localhost/sleep:dev
        args: ["25"]
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
auth:
  tokens: [{name: shop, scopes: [read], sha256: %x}]
`, r.vars["NODE"], sha256.Sum256([]byte(apiToken))))}

	r.helm("install")
	r.createPool("first")
	r.crawlThroughPool(r.token("crawler"))

	defer startCrawl(t, fetchers("HTTP", r.gatewayURL("pool=first"), r.vars["TARGET"], nil))()

	for _, step := range []struct {
		args []string
		// status is the response to the token of the values.
		status int
	}{
		{[]string{"upgrade", "fairlead", chartDir, "--reuse-values", "--set=image.tag=next", "--set-json=auth.tokens=[]"}, http.StatusUnauthorized},
		{[]string{"rollback", "fairlead"}, http.StatusOK},
	} {
		old := r.pods("gateway", ".metadata.name")

		t.Log(time.Now().Format(time.StampMilli), "helm", step.args[0])
		run(t, "helm", r.scoped(append(step.args, "--wait", "--timeout=3m"))...)
		r.kubectl("wait", "--for=delete", "--timeout=1m", "pod/"+strings.Join(old, ""))

		if code, body := get(http.DefaultClient, r.apiURL()+"/v1/whoami", "Authorization", "Bearer "+apiToken); code != step.status {
			t.Errorf("after helm %s, the token of the values gets %d %s, want %d", step.args[0], code, body, step.status)
		}
	}
}

//go:build soak

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakCompatUpgradeOfUsageFreezeAndBackup is the upgrade test for the data that release 9be99fe7 began to store.
func TestSoakCompatUpgradeOfUsageFreezeAndBackup(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V040).Run(t, upgradeUsageFrom)
}

func upgradeUsageFrom(t *testing.T, release compat.Release) {
	t.Parallel()

	const limited = `{"target":"limited.test"}`
	dir := t.TempDir()
	// One grant uses up a proxy's limit for longer than the test runs.
	write(t, dir, map[string]string{"targets.yaml": "targets: [{target: limited.test, perProxyPerMinute: 0.02}]\n"})
	s := newStack(t)
	s.flags = append(s.flags, "--targets", filepath.Join(dir, "targets.yaml"))
	s.program = localtest.Program(t, release.Program())
	s.start()
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {name: demo, namespace: default}, spec: {provider: process}}`)
	lease, _ := s.acquire(limited)
	s.release(lease)
	s.crawl("any", "curl", "-fsS", s.echo, s.echo, s.echo)
	eventually.Sees(t, "three requests are counted", time.Minute, func() (bool, string) {
		usage := s.records().Usage
		return usage.Requests == 3, fmt.Sprintf("%+v", usage)
	})
	s.runOwnBinary("freeze", "--reason", "incident 7")
	s.kubectl("apply", "-f", s.example("addon-chart.yaml"))
	s.kubectl("wait", "--for=jsonpath={.status.hold.message}", "--timeout=2m", "radd/hello")
	var before records
	eventually.Until(t, "the timeline has the freeze", func() bool {
		before = s.records()
		return len(before.Freezes) == 1
	})
	backup := filepath.Join(dir, "fairlead.backup")
	s.runOwnBinary("backup", backup)
	s.stop()

	s.program = program
	s.start()
	s.wantRecords("after the upgrade", before)
	eventually.Sees(t, "the proxy's limit is still used up", apiCacheTimeout, func() (bool, string) {
		code, body := s.request(http.MethodPost, "/v1/leases", limited)
		if code == http.StatusCreated {
			t.Fatalf("the lease was granted: %s", body)
		}
		return code == http.StatusTooManyRequests, string(body)
	})
	// The edit makes the current binary plan again.
	generation := s.kubectl("patch", "radd/hello", "--type=merge", `--patch={"spec":{"values":"greeting: Hi"}}`, "-o", "jsonpath={.metadata.generation}")
	eventually.Sees(t, "the freeze holds the edit", migrationTimeout, func() (bool, string) {
		status := s.kubectl("get", "radd/hello", "-o", "jsonpath={.status.observedGeneration} {.status.hold.message}")
		return strings.HasPrefix(status, generation+" ") && strings.Contains(status, "incident 7"), status
	})
	if got := s.greeting("hello"); got != "" {
		t.Errorf("greeting = %q during the freeze, want no ConfigMap", got)
	}
	s.fairlead("unfreeze")
	eventually.Until(t, "the held change is applied", func() bool { return s.greeting("hello") == "Hi from hello" })
	s.stop()

	restored := newStack(t)
	restored.start()
	restored.runOwnBinary("restore", "--yes", backup, "--only=timeline", "--only=usage")
	restored.wantRecords("after the restore", before)
}

// records is the part of the usage totals and the timeline that does not change while a stack is idle.
type records struct {
	Usage   client.UsageCounts
	Freezes []client.Activity
}

func (s *stack) records() records {
	var usage client.Usage
	var timeline client.ActivityPage
	s.call(http.MethodGet, "/v1/usage?period=all", "", &usage)
	s.call(http.MethodGet, "/v1/activity?action=freeze", "", &timeline)
	usage.Total.InstanceSeconds = 0
	for _, row := range usage.Rows {
		if row.Client == client.ProbeClient {
			usage.Total.BytesSent -= row.BytesSent
			usage.Total.BytesReceived -= row.BytesReceived
		}
	}
	// Version 0.4.0 does not report outcomes.
	usage.Total.Succeeded, usage.Total.Unsuccessful = 0, 0
	return records{usage.Total.UsageCounts, timeline.Entries}
}

func (s *stack) wantRecords(when string, want records) {
	s.t.Helper()
	eventually.Sees(s.t, "the usage and the timeline are whole "+when, time.Minute, func() (bool, string) {
		diff := cmp.Diff(want, s.records())
		return diff == "", diff
	})
}

// runOwnBinary runs a command of the binary that the stack runs, which may be a release. The command must succeed.
func (s *stack) runOwnBinary(args ...string) {
	s.t.Helper()
	cmd := exec.Command(s.program, args...) // #nosec G204 -- the program under test
	cmd.Env = append(os.Environ(), "KUBECONFIG="+s.kubeconfig, "FAIRLEAD_API_URL="+s.http, "FAIRLEAD_TOKEN_FILE="+filepath.Join(s.dir, "operator.token"))
	cmd.Env = append(cmd.Env, s.env...)

	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("fairlead %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

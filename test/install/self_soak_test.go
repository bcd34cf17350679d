//go:build soak && node

package install

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	jsonpatch "github.com/evanphx/json-patch/v5"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	ownDefinition = "addons/fairlead.yaml"
	refusal       = "Fairlead cannot uninstall itself"
)

// The steps follow docs/operations/self-upgrade.md, and each starts from the result of the one before.
func TestSoakNodeManagesItself(t *testing.T) {
	s := &selfManaged{production: prepareRelease(t)}
	loadFairleadImage(t, localtest.Fairlead(t), "next")
	loadFairleadImage(t, "/bin/false", "crashing")

	s.helm("install")
	s.operatorFile = tempFile(t, s.token("operator"))

	defer s.abandon()

	s.adopt(chartDir, "dev")
	s.upgrade()
	s.rollBackCrashingImage()
	s.checkReadToken()
	s.askBeforeStoppingTemporal()
	s.refuseCommands()
	s.refuseTrailer()
	s.eject()
}

// selfManaged is a release whose chart is also its only add-on.
type selfManaged struct {
	*production

	repo *testutil.GitRepo
	// values are those of the Helm release.
	values string
}

func (s *selfManaged) adopt(chart, tag string) {
	pods := s.allPods()

	s.values = run(s.t, "helm", s.scoped([]string{"get", "values", "fairlead", "--output=json"})...)

	// A GitSync removes no Addon if its folder is missing.
	files := packagedChart(s.t, chart)
	files["addons/README.md"] = "Definitions"
	s.repo = testutil.NewGitRepo(s.t, files)
	commit := s.push(tag, "remediation: {rollback: true, timeout: 3m}", "{}")

	url := serve(s.t, listenOnNode(s.t, 0), s.repo.Handler())
	s.kubectl("apply", "--filename", tempFile(s.t, fmt.Sprintf(
		"{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: main}, spec: {repo: %q, interval: 2s}}", url)))
	s.awaitSynced("the adoption", commit)

	if now := s.allPods(); now != pods {
		s.t.Errorf("pods after the adoption = %s, want %s", now, pods)
	}
}

func (s *selfManaged) upgrade() {
	old := s.pods("worker", ".metadata.name")
	a := s.awaitSynced("the upgrade", s.push("next", "remediation: {rollback: true, timeout: 3m}", "{}"))
	s.checkImages("next")

	if now := s.pods("worker", ".metadata.name"); slices.Equal(now, old) {
		s.t.Errorf("the worker is still %s", now)
	}

	// Without the handover, the health wait has a second attempt, after a heartbeat timeout.
	history := s.temporal("workflow", "show", "--workflow-id", a.Status.Operation, "--output=json")
	s.t.Logf("health waits of the upgrade: %d", strings.Count(history, `"VerifyUpgrade"`))

	if !strings.Contains(history, "VerifyUpgrade") || strings.Contains(history, "TIMEOUT_TYPE_HEARTBEAT") {
		s.t.Errorf("want a health wait and no heartbeat timeout in %s:\n%s", a.Status.Operation, history)
	}
}

func (s *selfManaged) rollBackCrashingImage() {
	// The chart's check would reject the image before anything is applied.
	s.push("crashing", "remediation: {rollback: true, timeout: 30s}", `{"upgradeCheck": {"enabled": false}}`)
	s.await("the rollback", func(a *addons.Addon) bool { return a.Status.Rollback != nil && a.Status.Phase == addons.PhaseOutOfSync })
	s.awaitRollout()
	s.checkImages("next")

	s.awaitSynced("the revert", s.revert())
}

func (s *selfManaged) checkReadToken() {
	if copied := s.kubectl("get", "secret", "fairlead-read-token", "--template={{.data.read | base64decode}}"); copied != s.token("read") {
		s.t.Error("the copy of the read token differs from the original")
	}
}

func (s *selfManaged) askBeforeStoppingTemporal() {
	s.push("next", "remediation: {rollback: true, timeout: 3m}", `{"temporal": {"evaluation": {"image": "localhost/temporal:nope"}}}`)
	s.awaitPlan()
	s.expect(s.apiURL(), "stops the Temporal server that Fairlead runs on", "addon", "diff", "fairlead")

	s.awaitSynced("the revert", s.revert())
}

func (s *selfManaged) refuseCommands() {
	head := s.repo.Git("rev-parse", "HEAD")

	out, err := s.tryFairlead(s.apiURL(), "addon", "uninstall", "fairlead", "--yes")
	if err == nil || !strings.Contains(out, refusal) || strings.Contains(out, "will be deleted") {
		s.t.Errorf("addon uninstall: error %v, want only a refusal:\n%s", err, out)
	}

	body, err := sendOnce(http.DefaultClient, http.MethodDelete, s.apiURL()+"/v1/addons/fairlead?uninstall=true", s.token("operator"), "")
	if response := fmt.Sprint(err, string(body)); !strings.Contains(response, "cannot_uninstall") {
		s.t.Errorf("DELETE: got %s, want cannot_uninstall", response)
	}

	if now := s.repo.Pull().Git("rev-parse", "HEAD"); now != head {
		s.t.Fatalf("a refused uninstall committed %s", now)
	}
}

func (s *selfManaged) refuseTrailer() {
	pods := s.allPods()

	s.repo.Push("Remove Fairlead\n\nFairlead-Uninstall: fairlead", map[string]string{ownDefinition: ""})
	s.await("the refusal", func(a *addons.Addon) bool {
		return a.Status.Phase == addons.PhaseError && strings.Contains(a.Status.Message, refusal)
	})

	s.awaitSynced("the restored definition", s.revert())

	if now := s.allPods(); now != pods {
		s.t.Errorf("pods after the refused uninstall = %s, want %s", now, pods)
	}
}

// eject follows the advice of the refusal.
func (s *selfManaged) eject() {
	s.expect(s.apiURL(), "now belongs to Helm", "addon", "eject", "fairlead", "--yes")
	s.kubectl("delete", "gitsync", "main", "--timeout=1m")
	run(s.t, "helm", s.scoped([]string{"uninstall", "fairlead"})...)

	if left := s.kubectl("get", "clusterrolebinding", "rendimiento-addons", "--ignore-not-found"); left != "" {
		s.t.Errorf("helm uninstall left the cluster-admin binding:\n%s", left)
	}
}

// abandon deletes the Addon of a failed test, whose finalizer would block the next test's deletion of the CRDs.
func (s *selfManaged) abandon() {
	_, _ = s.try("kubectl", "delete", "gitsyncs,radd", "--all", "--wait=false")
	_, _ = s.try("kubectl", "patch", "radd", "fairlead", "--type=merge", `--patch={"metadata":{"finalizers":null}}`)
}

func (s *selfManaged) push(tag, fields, overrides string) (commit string) {
	return s.repo.Push("Run "+tag, map[string]string{ownDefinition: s.definition(tag, fields, overrides)})
}

// definition returns one with an image tag, further fields, and JSON that is merged into the values.
func (s *selfManaged) definition(tag, fields, overrides string) string {
	values := []byte(s.values)

	for _, patch := range []string{overrides, `{"image": {"tag": "` + tag + `"}}`} {
		merged, err := jsonpatch.MergePatch(values, []byte(patch))
		check(s.t, err)

		values = merged
	}

	return fmt.Sprintf("name: fairlead\nnamespace: egress\ngit: {path: charts/fairlead}\nadopt: true\nprune: true\n%s\nvalues: %s\n", fields, values)
}

func (s *selfManaged) revert() (commit string) {
	s.repo.Git("revert", "--no-commit", "HEAD")

	return s.repo.Push("Revert", nil)
}

// awaitPlan waits until a plan needs approval.
func (s *selfManaged) awaitPlan() *addons.Addon {
	return s.await("the plan", func(a *addons.Addon) bool { return a.Status.Plan != nil && a.Status.Phase == addons.PhaseOutOfSync })
}

// approvePlan waits until a plan needs approval, and approves it by its hash.
func (s *selfManaged) approvePlan() {
	held := s.awaitPlan()
	s.temporal("workflow", "signal", "--workflow-id=addon/fairlead/"+string(held.UID), "--name=sync", `--input={"plan":"`+held.Status.Plan.Hash+`"}`)
}

// awaitSynced waits until the definition of a commit is applied and healthy.
func (s *selfManaged) awaitSynced(what, commit string) *addons.Addon {
	return s.await(what, func(a *addons.Addon) bool {
		_, defined := a.DefinedIn()
		current := defined == commit && a.Status.ObservedGeneration == a.Generation
		healthy := a.Status.Health != nil && a.Status.Health.Status == addons.HealthHealthy

		return current && healthy && a.Status.Phase == addons.PhaseSynced
	})
}

func (s *selfManaged) await(what string, ok func(*addons.Addon) bool) (a *addons.Addon) {
	s.t.Helper()

	eventually.Sees(s.t, what, timeout, func() (bool, string) {
		out, err := s.try("kubectl", "get", "radd", "fairlead", "--output=json")
		if err != nil {
			return false, out
		}

		a = &addons.Addon{}
		check(s.t, json.Unmarshal([]byte(out), a))

		return ok(a), fmt.Sprintf("%s: %s (%+v)", a.Status.Phase, a.Status.Message, a.Status.Health)
	})

	s.t.Logf("after %s: %s: %s", what, a.Status.Phase, a.Status.Message)

	return a
}

func (s *selfManaged) checkImages(tag string) {
	s.t.Helper()

	for _, component := range []string{"starter", "worker", "api", "gateway"} {
		if images := s.pods(component, "(index .spec.containers 0).image"); !slices.Equal(images, []string{"localhost/fairlead:" + tag}) {
			s.t.Errorf("images of the %s = %v, want the tag %s", component, images, tag)
		}
	}
}

// allPods returns the names of the Deployments' pods that are not terminating.
func (s *selfManaged) allPods() string {
	var names []string
	for _, component := range []string{"starter", "worker", "api", "gateway", "temporal"} {
		names = append(names, s.pods(component, ".metadata.name")...)
	}

	return strings.Join(names, " ")
}

// packagedChart returns the files of the packaged chart, below charts/fairlead.
func packagedChart(t *testing.T, chart string) map[string]string {
	dir := t.TempDir()
	run(t, "helm", "package", chart, "--destination", dir)

	archives, err := filepath.Glob(filepath.Join(dir, "*.tgz"))
	check(t, err)

	files := map[string]string{}
	for name := range strings.FieldsSeq(run(t, "tar", "-xvzf", archives[0], "-C", dir)) {
		files["charts/"+name] = readFile(t, filepath.Join(dir, name))
	}

	return files
}

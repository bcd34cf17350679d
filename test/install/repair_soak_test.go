//go:build soak && node

package install

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// TestSoakNodeRepairsTemporalAsPrinted approves a commit that stops the chart's Temporal, and runs the repair of self-upgrade.md.
func TestSoakNodeRepairsTemporalAsPrinted(t *testing.T) {
	s := &selfManaged{production: prepareRelease(t)}
	s.helm("install")

	defer s.abandon()

	s.adopt(chartDir, "dev")
	s.push("dev", "remediation: {rollback: true, timeout: 3m}", `{"temporal": {"evaluation": {"image": "localhost/temporal:nope"}}}`)
	s.approvePlan()

	admin := &workstation{release: &s.release, env: []string{"KUBECONFIG=" + localtest.Kubeconfig(t, localtest.Node(t).Config), "HOME=" + t.TempDir()}}
	symptoms := regexp.MustCompile(`(?ms)^temporal +Down.*^fairlead-temporal\S+ +0/2 +\S*Image`)

	eventually.Sees(t, "Temporal is down for lack of its image", timeout, func() (bool, string) {
		out, _ := admin.shell("fairlead --context test status; kubectl --namespace egress get pods")

		return symptoms.MatchString(out), out
	})

	// The test's repository makes the revert, so the page's git commands only have to name it.
	revert := s.revert()

	out, err := admin.shell(fmt.Sprintf("git() { echo %s; }\n%s", revert, repairCommands(t)))
	t.Log(out)
	check(t, err)

	s.awaitSynced("the repair", revert)
	s.awaitRollout()

	if images := s.pods("temporal", "(index .spec.containers 0).image"); strings.Join(images, " ") != temporalImage {
		t.Errorf("images of Temporal = %v, want the original one", images)
	}
}

// repairCommands returns the shell blocks of the section "Repair Temporal", with the test's context and namespace.
func repairCommands(t *testing.T) string {
	_, section, _ := strings.Cut(readFile(t, "../../docs/operations/self-upgrade.md"), "\n## Repair Temporal\n")
	section, _, _ = strings.Cut(section, "\n## ")

	var script strings.Builder
	for _, block := range shellBlock.FindAllStringSubmatch(section, -1) {
		script.WriteString(block[1])
	}

	return strings.NewReplacer("prod-eu", "test", "fairlead-system", "egress").Replace(script.String())
}

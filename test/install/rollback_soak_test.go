//go:build soak

package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// releasedChart returns the directory of a release's chart.
func releasedChart(t *testing.T, release compat.Release) string {
	source := t.TempDir()
	archive := filepath.Join(source, "deploy.tar")
	run(t, "git", "-C", "../..", "archive", "--output", archive, string(release), "deploy")
	run(t, "tar", "-C", source, "-xf", archive)

	return filepath.Join(source, "deploy/charts/fairlead")
}

func TestSoakARetiredTokenStaysRetiredThroughARollbackToARelease(t *testing.T) {
	released := releasedChart(t, compat.V0120)

	for _, hooks := range []string{"--set=auth.useHooks=false", "--set=auth.useHooks=true"} {
		p := newPodless(t)
		p.deploy(released, hooks)

		original := p.generated()
		uids := p.uids()

		// The second upgrade is the first whose manifest lacks the copy of the read token.
		p.deploy(chartDir, "--reuse-values")
		starter := p.startStarter()
		p.deploy(chartDir, "--reuse-values")
		p.expectGenerated("the upgrade", original)

		if got := p.uids(); got != uids {
			t.Errorf("%s: UIDs of the Secrets = %s, want %s", hooks, got, uids)
		}

		if manifest := p.run("helm", "get", "manifest", "fairlead"); strings.Contains(manifest, "inherited-secrets.yaml") {
			t.Errorf("%s: the manifest still has a generated Secret", hooks)
		}

		rotated := p.rotate()

		starter.stop()
		p.run("helm", "rollback", "fairlead", "1")
		p.expectSuppressed(original["operator"])

		p.deploy(chartDir, "--reuse-values")
		starter = p.startStarter()
		p.awaitConsistent()
		p.expectGenerated("the second upgrade", rotated)

		starter.stop()
		p.run("helm", "uninstall", "fairlead")
	}
}

// uids returns those of the Secrets that the chart of 0.12.0 generates.
func (p *podless) uids() string {
	return p.run("kubectl", "get", "secrets", "fairlead-tokens", "fairlead-read-token", "fairlead-generated-ca", "--output=jsonpath={..uid}")
}

// The test has only one Helm, so a copy of the chart takes it for another version.
func TestSoakSecretsStayInTheManifestIfHelmCouldNotRollBackWithoutThem(t *testing.T) {
	p := newPodless(t)
	p.deploy(releasedChart(t, compat.V0120))

	defer p.run("helm", "uninstall", "fairlead")

	chart := filepath.Join(t.TempDir(), "fairlead")
	run(t, "cp", "-RL", chartDir, chart)

	template := filepath.Join(chart, "templates/inherited-secrets.yaml")
	text := strings.ReplaceAll(readFile(t, template), ".Capabilities.HelmVersion.Version", ".Values.clusterName")
	check(t, os.WriteFile(template, []byte(text), 0o600))

	p.deploy(chart, "--set=clusterName=v3.21.4")

	defer p.startStarter().stop()

	rotated := p.rotate()

	for version, want := range map[string]bool{"v3.21.4": true, "v4.1.4": true, "v3.22": false, "v4.2.0": false} {
		p.deploy(chart, "--set=clusterName="+version)

		if got := strings.Contains(p.run("helm", "get", "manifest", "fairlead"), "inherited-secrets.yaml"); got != want {
			t.Errorf("Helm %s: the Secrets are in the manifest = %t, want %t", version, got, want)
		}

		p.expectGenerated("an upgrade with Helm "+version, rotated)
	}

	p.run("helm", "rollback", "fairlead", "2")

	eventually.Sees(t, "the starter undoes the rollback", timeout, func() (bool, string) {
		diff := cmp.Diff(rotated, p.generated())

		return diff == "", diff
	})
}

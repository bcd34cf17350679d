//go:build soak

package addons_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakASuccessorSoaksBeforeTheUninstall replaces one add-on with another in a single commit, on real clusters.
func TestSoakASuccessorSoaksBeforeTheUninstall(t *testing.T) {
	parallelUnlessLong(t)

	p := newPipeline(t, 5*time.Second, time.Second, "24h")
	names := []string{"shop", "approved", "requested"}

	for _, name := range names {
		p.define(name, "60s", "staging", "production")
		p.setTag(name, "one")
	}

	p.commit()

	for _, name := range names {
		p.production.awaitTag(name, "one")
	}

	p.define("store", "60s", "staging", "production")
	p.setTag("store", failTag)
	p.commitUninstall("shop")
	p.staging.awaitUninstalled("shop")
	p.production.awaitHold("store", "has not accepted")
	p.production.awaitHeldUninstall("shop", "store, which was added with it, has not soaked in staging")

	if list := p.production.fairlead("addon", "list"); !strings.Contains(list, "Uninstall") {
		t.Errorf("the list does not show the uninstall:\n%s", list)
	}

	// The add-on is healed while its uninstall waits.
	p.production.deleteDeployment("shop")
	p.production.awaitTag("shop", "one")

	p.setTag("store", "one")
	p.commit()
	p.production.awaitTag("store", "one")
	p.production.awaitUninstalled("shop")

	// A person needs no staging, whether or not the commit exists already.
	p.staging.kill("api")
	p.commitUninstall("approved")
	p.production.awaitHeldUninstall("approved", "unreachable")
	p.production.patchGitSync(`{"branch":"main"}`)
	p.staging.run("git", "-C", p.repo, "switch", "-c", "elsewhere")

	for _, name := range names[1:] {
		t.Log(p.production.fairlead("addon", "uninstall", name, "--yes"))
		p.production.awaitUninstalled(name)
	}
}

func (p *pipeline) commitUninstall(name string) {
	for _, cluster := range []string{"staging", "production"} {
		p.staging.must(os.Remove(filepath.Join(p.repo, cluster, name+".yaml")))
	}

	p.staging.run("git", "-C", p.repo, "add", "-A")
	p.staging.run("git", "-C", p.repo, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "test\n\nFairlead-Uninstall: "+name)
}

func (s *stage) awaitUninstalled(name string) {
	s.Helper()
	eventually.Within(s, name+" is uninstalled", timeout, func() bool { return s.tag(name) == "" })
}

func (s *stage) awaitHeldUninstall(name, text string) {
	s.Helper()
	eventually.Sees(s, "the uninstall waits: "+text, timeout, func() (bool, string) {
		var g addons.GitSync

		s.must(s.client.Get(s.Context(), client.ObjectKey{Name: "main"}, &g))

		return strings.Contains(g.Status.ProblemOf(name), text), g.Status.ProblemOf(name)
	})
}

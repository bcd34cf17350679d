//go:build verify

package addons_test

import (
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

// A simulated cluster does not reconcile the add-on old. Only its GitSync creates and deletes it.
const (
	oldDefinition = "name: old\nnamespace: default\nhelm: {repo: 'https://charts.invalid', chart: old, version: 1.0.0}\n"
	uninstallOld  = "Remove old\n\nFairlead-Uninstall: old"
)

// pushOld gives the clusters' own branches a definition of old. An empty one deletes the file.
func (s *stagedRun) pushOld(message, definition string, clusters ...string) {
	files := map[*testutil.GitRepo]map[string]string{s.main: {}, s.release: {}}
	repos := map[string]*testutil.GitRepo{"staging": s.main, "production": s.release}

	for _, cluster := range clusters {
		files[repos[cluster]][cluster+"/old.yaml"] = definition
	}

	for repo, changed := range files {
		if len(changed) > 0 {
			repo.Push(message, changed)
		}
	}
}

// observeOld records the last time at which the cluster had the add-on old.
func (c *simulated) observeOld() {
	if c.hasOld() {
		c.hadOld = c.Now()
	}
}

func (c *simulated) hasOld() bool {
	return c.Client.Get(c.Context(), client.ObjectKey{Name: "old"}, &addons.Addon{}) == nil
}

// misjudgedUninstall returns what is wrong with the uninstall of old, once the clusters have converged, or "".
func (p *simulatedPair) misjudgedUninstall() string {
	switch soaked := p.production.hadOld.Sub(p.staging.hadOld); {
	case p.production.hasOld() != p.staging.hasOld():
		return "only one cluster has old: " + p.production.gitSync().Status.ProblemOf("old")
	case !p.production.hasOld() && soaked < simulatedSoak:
		return "production uninstalled old after a soak of " + soaked.String()
	}

	return ""
}

func TestAnUninstallSoaks(t *testing.T) {
	t.Parallel()

	both := []string{"staging", "production"}

	for name, c := range map[string]struct {
		layout          string
		approveUntested bool
		play            func(s *stagedRun)
		// retained is whether production still has the add-on, and hold is part of the reason.
		retained bool
		hold     string
		soaked   time.Duration
	}{
		"after staging": {layout: separate, approveUntested: true, soaked: simulatedSoak, play: func(s *stagedRun) {
			s.pushOld(uninstallOld, "", both...)
		}},
		"with a change that staging rejects": {layout: oneBranch, retained: true, hold: "the change of app", play: func(s *stagedRun) {
			s.inBase(tagPart, "bad")
			s.pushOld(uninstallOld, "", both...)
		}},
		"reverted during the soak": {layout: oneBranch, retained: true, play: func(s *stagedRun) {
			s.pushOld(uninstallOld, "", both...)
			s.pass(1)
			s.pushOld("Restore old", oldDefinition, both...)
		}},
		"reverted in staging only": {layout: separate, retained: true, hold: "waiting for approval: staging has restored old", play: func(s *stagedRun) {
			s.pushOld(uninstallOld, "", both...)
			s.pass(1)
			s.pushOld("Restore old", oldDefinition, "staging")
		}},
		"only in production": {layout: oneBranch, play: func(s *stagedRun) { s.pushOld(uninstallOld, "", "production") }},
		"only in production, with approveUntested": {
			layout: oneBranch, approveUntested: true, retained: true, hold: "waiting for approval: not tested in staging",
			play: func(s *stagedRun) { s.pushOld(uninstallOld, "", "production") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, p := simulate(t, "", promotionCase{layout: c.layout, kustomize: true}.seed())
			g := p.production.gitSync()
			g.Spec.ApproveUntested = &c.approveUntested
			p.production.must(p.production.Client.Update(t.Context(), g))
			s.pushOld("Add old", oldDefinition, both...)
			s.pass(0.5)

			c.play(s)
			s.pass(2.5)

			hold := p.production.gitSync().Status.ProblemOf("old")
			if p.production.hasOld() != c.retained || !strings.Contains(hold, c.hold) || (hold == "") != (c.hold == "") {
				t.Errorf("retained = %t with the hold %q, want %t and %q", p.production.hasOld(), hold, c.retained, c.hold)
			}

			if soaked := max(p.production.hadOld.Sub(p.staging.hadOld), 0); soaked < c.soaked {
				t.Errorf("the uninstall soaked for %s, want %s", soaked, c.soaked)
			}
		})
	}
}

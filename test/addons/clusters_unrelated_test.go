//go:build verify

package addons_test

import (
	"fmt"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

// editSupplier changes the supplier in every cluster, in a way that the add-on does not use.
func (m *month) editSupplier() {
	m.repo.Push("Add an account", map[string]string{"shared/unused.yaml": "{apiVersion: v1, kind: ServiceAccount, metadata: {name: unused}}"})
	m.set()
	m.settle()
}

// TestSimulatedPromotionIgnoresThePast has edits that earlier commits must not reject.
func TestSimulatedPromotionIgnoresThePast(t *testing.T) {
	t.Parallel()

	for name, run := range map[string]func(*month){
		"a rejection that a revert has ended": func(m *month) {
			m.set("staging", byValue, "bad1", "eu", byFile, "own2")
			m.wantHeld(addons.HoldRejected)
			m.set("staging", byValue, "", "eu", byFile, "")
			m.wantApplied()
			m.set("eu", byFile, "own2")
			m.wantApplied()
		},
		"a failure beside a shared value that has since soaked": func(m *month) {
			m.set(allClusters, byValue, "good1", "staging", byVariable, "bad2", "eu", byVariable, "own3")
			m.wantHeld(addons.HoldRejected)
			m.set("staging", byVariable, "good4")
			m.wantHeld(addons.HoldStalled)
		},
		"an unused change of a supplier": func(m *month) {
			m.editSupplier()
			m.deselectStaging()
			m.settle()
			m.set("eu", byFile, "own1")
			m.wantApplied()
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMonth(t, 0, "system")
			m.names = m.names[:2]
			m.approveUntested = false

			m.simulate().begin()
			run(m)
		})
	}
}

// TestSimulatedPromotionOfRewrittenDefinitions has commits that change a definition, but not what staging runs.
func TestSimulatedPromotionOfRewrittenDefinitions(t *testing.T) {
	t.Parallel()

	const own = "{clusters: [production], values: {value: own}}"

	charts := serveParts(t, 0)

	for name, run := range map[string]func(*sharedRun){
		"a renamed file does not lift a rejection": func(s *sharedRun) {
			s.definition.more = "overrides: [{clusters: [staging], values: {tag: bad}}, " + own + "]"
			s.define()
			s.pass(1)
			s.definition.more = "overrides: [" + own + "]"
			s.define()
			s.pass(1)
			s.repo.Push("Rename", map[string]string{"addons/app.yaml": "", "addons/shop.yaml": s.definition.String()})
			s.pass(1)
			s.wantRan()
			s.wantHold(addons.HoldStalled, "env.VALUE")
		},
		"a renamed file does not hide a failure of its commit": func(s *sharedRun) {
			s.definition.more = "overrides: [{clusters: [staging], values: {tag: bad}}, " + own + "]"
			s.repo.Push("Rename", map[string]string{"addons/app.yaml": "", "addons/shop.yaml": s.definition.String()})
			s.pass(2)
			s.wantRan()
		},
		"a range that resolves to the running version": func(s *sharedRun) {
			s.definition.version = "^1.0.0"
			s.definition.more = "overrides: [" + own + "]"
			s.define()
			s.pass(2)
			s.wantRan("t0_1.0.0_own")
		},
	} {
		t.Run(name, func(t *testing.T) { run(newSharedRun(t, charts, func(*sharedRun) {})) })
	}
}

func TestSimulatedPromotionOfATypoInAFollowedBranch(t *testing.T) {
	t.Parallel()

	values := testutil.NewGitRepo(t, map[string]string{"staging.yaml": "own: s0", "production.yaml": "own: p0"})
	s := newSharedRun(t, serveParts(t, 0), func(s *sharedRun) {
		s.definition.ownValue = ""
		s.definition.more = fmt.Sprintf("git: {repo: %q, revision: main}\nvaluesFiles: ['${{ cluster.name }}.yaml']\n", values.Remote)
	})

	// Staging never reads the first commit.
	values.Push("Change both", map[string]string{"staging.yaml": "own: typo", "production.yaml": "own: p1"})
	values.Push("Correct the typo", map[string]string{"staging.yaml": "own: s1"})
	s.pass(2)
	s.wantRan("t0_1.0.0_shop.p0_p1")
}

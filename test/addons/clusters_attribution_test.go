//go:build verify

package addons_test

import (
	"fmt"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
)

// breakStagingAndEditSupplier pushes one commit that fails in staging, and that replaces a text in a file of the supplier.
func (m *month) breakStagingAndEditSupplier(file, old, replacement string) {
	tree := m.oracle.tip().clone()
	tree.values[slot{"staging", byValue}] = "bad9"

	files := tree.files(m.system)
	files[file] = strings.Replace(files[file], old, replacement, 1)
	m.oracle.commits = append(m.oracle.commits, monthCommit{id: m.repo.Push("Edit the supplier", files), monthTree: tree})
}

// whileFrozen lets eu's add-on wait during some commits, while its supplier goes ahead.
func (m *month) whileFrozen(commits func()) {
	eu := m.simulated["eu"]
	freeze := promotion.FreezeSwitch{Client: eu.app.Client, Namespace: eu.app.System}

	_, err := freeze.Set(m.Context(), "incident", "olga")
	eu.app.must(err)

	commits()
	m.pass(m.longestWait)
	eu.approve("shared")
	m.pass(m.longestWait)

	_, err = freeze.Clear(m.Context())
	eu.app.must(err)

	eu.inputs = ""
}

// TestSimulatedPromotionBesideASupplier has an own edit, and another commit that changes the supplier and fails in staging.
func TestSimulatedPromotionBesideASupplier(t *testing.T) {
	t.Parallel()

	addKey := func(m *month) { m.breakStagingAndEditSupplier("shared/objects.yaml", "{mode:", "{unused: x, mode:") }

	for name, run := range map[string]func(*month){
		"an unused change arrives with the edit": func(m *month) {
			// The supplier's edit is eu's own, so it needs no soak.
			m.set("eu", byFile, "own1")
			m.breakStagingAndEditSupplier("addons/shared.yaml", "[eu], substitute: {values: {}}", "[eu], namespaceMetadata: {labels: {team: eu}}, createNamespace: true")
			m.wantHeld(addons.HoldRejected)
		},
		"an unused key arrives after the edit": func(m *month) {
			m.whileFrozen(func() {
				m.set("eu", byFile, "own1")
				m.pass(m.longestWait)
				addKey(m)
			})
			m.wantHeld(addons.HoldRejected)
		},
		"a used key arrives with the edit": func(m *month) {
			m.set("eu", byFile, "own1")
			m.breakStagingAndEditSupplier("clusters.yaml", `host: "euhost0"`, `host: "euhost0", zone: own2`)
			m.wantHeld(addons.HoldRejected)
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

// TestSimulatedPromotionWithAnotherChart has commits with a shared value and an own one, while staging's chart is ahead.
func TestSimulatedPromotionWithAnotherChart(t *testing.T) {
	t.Parallel()

	const overrides = "overrides: [{clusters: [staging], helm: {version: 1.0.1}}, {clusters: [production], values: {%s}}]"

	s := newSharedRun(t, serveParts(t, 1), func(*sharedRun) {})
	s.definition.more = fmt.Sprintf(overrides, "")
	s.define()
	s.pass(2)

	s.definition.tag = "t1"
	s.definition.more = fmt.Sprintf(overrides, "value: own")
	s.define()
	s.pass(2)
	s.wantRan()
	s.wantHold(addons.HoldStalled, "env.VALUE")

	s.definition.more = fmt.Sprintf(overrides, "")
	s.define()
	s.pass(1)
	s.wantRan("t1_1.0.0_shop.p0")
}

// TestSimulatedPromotionOfAValueThatStagingIgnores has a commit with another shared value, which staging does run.
func TestSimulatedPromotionOfAValueThatStagingIgnores(t *testing.T) {
	t.Parallel()

	m := newMonth(t, 0, "system")
	m.names = m.names[:2]
	m.approveUntested = false
	m.simulate().begin()

	// The oracle does not know such a chart, so the month must not settle.
	m.push("Give staging a chart that ignores the tag", func(t *monthTree) {
		t.keys["chart1"] = "mode"
		t.values[slot{"staging", byChart}] = "chart1"
	})
	m.pass(2 * m.longestWait)
	m.set(allClusters, byValue, "good1", allClusters, byFile, "good2", "eu", byVariable, "own3")
	m.pass(2 * m.longestWait)

	hold := m.clusters["eu"].addon("app").Status.Hold
	if hold == nil || !strings.Contains(hold.Message, "env.TAG") || strings.Contains(hold.Message, "env.SIZE") {
		t.Fatalf("hold = %+v, want a question about TAG, and not about SIZE", hold)
	}
}

// TestSimulatedPromotionOfALostValue has a pinned chart whose default for a renamed value contains an own value by chance.
func TestSimulatedPromotionOfALostValue(t *testing.T) {
	t.Parallel()

	m := newMonth(t, 0, "system")
	m.names = m.names[:2]
	m.approveUntested = false
	m.simulate().begin()

	tree := m.oracle.tip().clone()
	push := func() {
		const template = "charts/chart0/templates/all.yaml"

		files := tree.files(m.system)
		files[template] = strings.Replace(files[template], lostValue, "lost-own1", 1)
		m.oracle.commits = append(m.oracle.commits, monthCommit{id: m.repo.Push("Edit", files), monthTree: tree.clone()})
		m.pass(2 * m.longestWait)
	}

	push()

	tree.keys["chart1"] = "tag1"
	tree.values[slot{allClusters, byChart}] = "chart1"
	tree.values[slot{"eu", byChart}] = "chart0"
	tree.values[slot{"eu", byFile}] = "own1"

	push()

	hold := m.clusters["eu"].addon("app").Status.Hold
	if hold == nil || !strings.Contains(hold.Message, "env.TAG") || !hold.Cause.Asks() {
		t.Fatalf("hold = %+v, want a question about TAG", hold)
	}
}

func TestSimulatedPromotionOfARangeWithoutStaging(t *testing.T) {
	t.Parallel()

	s := newSharedRun(t, serveParts(t, 1), func(*sharedRun) {})

	s.definition.version = "1.0.0 || 1.0.1-bad"
	s.define()
	s.pass(2)
	s.definition.more = "exceptClusters: [staging]"
	s.define()
	s.pass(2)
	s.wantRan()
	s.wantHold(addons.HoldStalled, "was deselected before it soaked")
}

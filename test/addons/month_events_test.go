//go:build verify

package addons_test

import (
	"maps"
	"slices"
)

// This file has what the people of a month do.

// editShared writes a new shared value. An upgrade may rename a value.
func (m *month) editShared(t *monthTree, setting string, bad bool) {
	word := m.word(bad)

	if setting == byChart {
		t.keys[word] = pick(m.random, []string{t.key(), "tag" + word})
	}

	t.values[slot{allClusters, setting}] = word
}

// editOwn writes a new value for each of some clusters.
func (m *month) editOwn(t *monthTree, setting string, bad bool, clusters ...string) {
	for _, cluster := range clusters {
		t.values[slot{cluster, setting}] = m.word(bad)
	}
}

// ownSettings returns the settings that are not the chart, in a random order.
func (m *month) ownSettings() []string {
	settings := slices.Clone(monthSettings[:len(monthSettings)-1])
	m.random.Shuffle(len(settings), func(i, j int) { settings[i], settings[j] = settings[j], settings[i] })

	return settings
}

// goodSharedCommits pushes one or two commits, which must reach every cluster without a question if all was well before.
func (m *month) goodSharedCommits() {
	m.settle()

	mustPass := m.isAllWell()
	m.oracle.questioned = false

	for range 1 + m.random.IntN(2) {
		setting := pick(m.random, monthSettings)

		m.push("Edit the shared "+setting, func(t *monthTree) { m.editShared(t, setting, false) })
		m.pass(m.random.IntN(3))

		// A cluster's own value keeps the edit from soaking in effect.
		mustPass = mustPass && !slices.ContainsFunc(m.names, func(name string) bool { return m.oracle.tip().values[slot{name, setting}] != "" })
	}

	m.settle()

	if mustPass && (m.oracle.questioned || !m.isAllWell()) {
		m.Fatal("a good shared commit raised a question, or did not reach every cluster")
	}
}

// isAllWell reports whether every cluster runs the tip, and none is broken, pinned or down.
func (m *month) isAllWell() bool {
	return !m.oracle.stagingDown && !slices.ContainsFunc(m.names, func(name string) bool {
		c := m.clusters[name]
		synced := c.addon("app").Status.Ready() && c.addon("shared").Status.Ready()

		return !synced || !m.runs(name) || slices.ContainsFunc(m.oracle.tip().words(name), isRiskyWord) || m.oracle.tip().isPinned(name)
	})
}

func (m *month) badSharedEdit() {
	m.push("Break a shared value", func(t *monthTree) {
		setting := pick(m.random, monthSettings)
		m.editShared(t, setting, true)

		if own := m.ownSettings()[0]; own != setting && m.random.IntN(2) == 0 {
			m.editOwn(t, own, false, m.names[m.random.IntN(2):]...)
		}
	})
}

// ownValues gives some clusters a value of their own, or takes it away.
func (m *month) ownValues() {
	m.push("Edit some clusters", func(t *monthTree) {
		setting := m.ownSettings()[0]
		clusters := pick(m.random, [][]string{m.names, m.names[:1], m.names[1:], m.names[2:]})

		if m.random.IntN(4) > 0 {
			m.editOwn(t, setting, false, clusters...)
			return
		}

		for _, cluster := range clusters {
			delete(t.values, slot{cluster, setting})
		}
	})
}

// badOwnValues gives each cluster at most one bad value of its own.
func (m *month) badOwnValues() {
	m.push("Break each cluster's own value", func(t *monthTree) {
		settings := m.ownSettings()

		switch m.random.IntN(5) {
		case 0:
			m.editOwn(t, settings[0], true, m.names...)
		case 1:
			m.editOwn(t, settings[0], true, m.names[1:]...)
		case 2:
			m.editOwn(t, settings[0], true, "staging")
		case 3:
			m.editOwn(t, settings[1], false, "staging")
			fallthrough
		default:
			m.editOwn(t, settings[0], true, "staging")
			m.editOwn(t, settings[1], true, m.names[1:]...)
		}

		if m.random.IntN(2) == 0 {
			m.editOwn(t, settings[2], false, m.names...)
		}
	})
}

func (m *month) upgradeAndPin() {
	m.push("Upgrade, and pin or unpin a cluster", func(t *monthTree) {
		pin := slot{pick(m.random, m.names), byChart}

		if t.isPinned(pin.cluster) {
			delete(t.values, pin)
		} else {
			t.values[pin] = t.written(pin.cluster, byChart)
		}

		m.editShared(t, byChart, m.random.IntN(4) == 0)
	})
}

// renameAndPin makes a cluster lose a value. A failure of that value in staging, and its revert, must not vouch for that.
func (m *month) renameAndPin() {
	m.push("Rename a value, and pin eu", func(t *monthTree) {
		t.values[slot{"eu", byChart}] = t.written("eu", byChart)

		chart := m.word(false)
		t.keys[chart] = "tag" + chart
		t.values[slot{allClusters, byChart}] = chart
	})
	m.settle()
	m.push("Break the renamed value", func(t *monthTree) { m.editShared(t, byValue, true) })
	m.settle()
	m.revert()
}

func (m *month) toggleSelection() {
	m.push("Select or deselect a cluster", func(t *monthTree) {
		if len(t.deselected) > 0 {
			t.deselected = nil
		} else {
			t.deselected = []string{pick(m.random, m.names)}
		}
	})
}

func (m *month) deselectStaging() {
	m.push("Deselect staging", func(t *monthTree) { t.deselected = []string{"staging"} })
}

func (m *month) toggleOutage() { m.setDown(!m.oracle.stagingDown) }

func (m *month) approveStaging() {
	if !m.oracle.stagingDown {
		m.approve("staging")
	}
}

// rollBackByHand rolls a cluster back. A colleague then edits a variable, which must not undo that.
func (m *month) rollBackByHand() {
	m.settle()

	name := pick(m.random, m.up())
	c := m.clusters[name]

	target := previousHealthy(c.addon("app"))
	if target == 0 || !c.addon("app").Status.Ready() || m.oracle.isBroken(name) {
		return
	}

	m.note("roll %s back to %d", name, target)

	before := len(c.releases())
	c.rollBack(target)
	m.oracle.excuse(name, before, c.releases())
	m.settle()

	rolledBack := c.releases()

	m.push("Edit a variable", func(t *monthTree) { m.editOwn(t, byVariable, false, m.names...) })
	m.settle()

	if ran := c.releases(); len(ran) != len(rolledBack) {
		m.Fatalf("a change to the clusters file ended the rollback in %s, which ran %v", name, ran[len(rolledBack):])
	}
}

// badSettings returns the settings in which a cluster has a bad value, apart from the chart.
func (t monthTree) badSettings(cluster string) []string {
	return slices.DeleteFunc(slices.Clone(monthSettings), func(s string) bool { return s == byChart || !isBadWord(t.written(cluster, s)) })
}

func (m *month) fixStagingAlone() {
	m.push("Fix staging alone", func(t *monthTree) {
		for _, setting := range t.badSettings("staging") {
			m.editOwn(t, setting, false, "staging")
		}
	})
}

// revertStagingAlone pins staging to the last values that were good.
func (m *month) revertStagingAlone() {
	m.push("Revert staging alone", func(t *monthTree) {
		for _, setting := range monthSettings {
			for i := len(m.oracle.commits) - 1; isBadWord(t.written("staging", setting)); i-- {
				t.values[slot{"staging", setting}] = m.oracle.commits[i].written("staging", setting)
			}
		}
	})
}

func (m *month) revert() {
	m.push("Revert", func(t *monthTree) {
		earlier := m.oracle.commits[len(m.oracle.commits)-2].clone()
		t.values = earlier.values
		t.deselected = earlier.deselected
	})
}

// fixAll replaces every bad value.
func (m *month) fixAll() { m.push("Fix all", m.replaceBadValues) }

func (m *month) replaceBadValues(t *monthTree) {
	for _, setting := range monthSettings {
		if isRiskyWord(t.values[slot{allClusters, setting}]) {
			m.editShared(t, setting, false)
		}

		for _, cluster := range m.names {
			if setting == byChart {
				delete(t.values, slot{cluster, setting})
			} else if isBadWord(t.values[slot{cluster, setting}]) {
				m.editOwn(t, setting, false, cluster)
			}
		}
	}
}

// repairAll ends every failure, pin and question.
func (m *month) repairAll() {
	m.setDown(false)
	m.push("Repair all", func(t *monthTree) {
		maps.DeleteFunc(t.values, func(s slot, _ string) bool { return s.cluster != allClusters && s.setting != byVariable })
		m.replaceBadValues(t)
		t.deselected = nil
	})
	m.settle()
	m.approveAll()
	m.goodSharedCommits()
}

//go:build verify

package addons_test

import (
	"fmt"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file has the faults that only a simulated month draws.

// The prefixes of the words that are not simply good or bad.
const (
	// A release with a needs word fails, unless it has a gives word too.
	needsWord = "needs"
	givesWord = "gives"
	// A flaky word crashes once in staging, and then recovers.
	flakyWord = "flaky"
	// An upgrade to a chart with a hook word fails, but its install does not.
	hookWord = "hook"
)

func hasWord(words []string, prefix string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(word, prefix) })
}

// isBroken reports whether a release with these words is unhealthy.
func isBroken(words []string) bool {
	return slices.ContainsFunc(words, isBadWord) || hasWord(words, needsWord) && !hasWord(words, givesWord)
}

// isRiskyWord reports whether a word can make a later, good commit fail or ask.
func isRiskyWord(word string) bool {
	return slices.ContainsFunc([]string{"bad", needsWord, flakyWord, hookWord}, func(prefix string) bool { return strings.HasPrefix(word, prefix) })
}

// runsFailingHook reports whether an upgrade from one tag to another fails.
func runsFailingHook(from, to string) bool {
	chart := tip(wordsOf(to))
	return strings.HasPrefix(chart, hookWord) && chart != tip(wordsOf(from))
}

func (m *month) special(prefix string) string {
	m.edits++

	return fmt.Sprint(prefix, m.edits)
}

// editThatNeedsAnother pushes an edit, and then its other half with an override. Only the followers read the first commit.
func (m *month) editThatNeedsAnother() {
	wasDown := m.oracle.stagingDown
	m.setDown(true)
	m.push("Set a value that needs another", func(t *monthTree) { t.values[slot{allClusters, byValue}] = m.special(needsWord) })
	m.pass(2)
	m.push("Add the other value, and an override", func(t *monthTree) {
		t.values[slot{allClusters, byFile}] = m.special(givesWord)
		m.editOwn(t, byPrefix, false, m.names[1:]...)
	})
	m.pass(2)
	m.setDown(wasDown)
}

// crashAndRecover pushes a value that fails during its soak, and then a commit that does not replace it.
func (m *month) crashAndRecover() {
	word := m.special(flakyWord)
	m.push("Set a flaky value", func(t *monthTree) { t.values[slot{allClusters, byValue}] = word })

	if !m.awaitInStaging(word) {
		return
	}

	m.crashStaging()
	m.push("Edit another value", func(t *monthTree) {
		t.values[slot{pick(m.random, []string{allClusters, "staging"}), byFile}] = m.word(false)
	})
}

// awaitInStaging reports whether staging comes to run a word, healthy.
func (m *month) awaitInStaging(word string) bool {
	staging := m.simulated["staging"].app

	for range m.simulated["staging"].pollEvery {
		m.pass(1)

		if staging.app().Status.Ready() && slices.Contains(wordsOf(tip(staging.ran).tag), word) {
			return !m.oracle.stagingDown
		}
	}

	return false
}

// crashStaging makes staging's release unhealthy for one step.
func (m *month) crashStaging() {
	m.note("staging crashes, and recovers")
	m.simulated["staging"].app.setHealth(addons.HealthDegraded)
	m.pass(1)
	m.simulated["staging"].app.setHealth(addons.HealthHealthy)
}

// failingUpgradeHook pushes a chart that can only be installed. Staging is then often rebuilt.
func (m *month) failingUpgradeHook() {
	m.upgradeTo(m.special(hookWord))
	m.settle()

	if m.random.IntN(3) > 0 {
		m.rebuildStaging()
	}
}

func (m *month) upgradeTo(chart string) {
	m.push("Upgrade to "+chart, func(t *monthTree) {
		t.keys[chart] = t.key()
		t.values[slot{allClusters, byChart}] = chart
	})
}

func (m *month) rebuildStaging() {
	m.note("staging is rebuilt")
	m.setDown(false)
	m.simulated["staging"].rebuild()
}

//go:build verify

package addons_test

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	api "example.com/fairlead/api/client"
)

// monthOracle knows what each commit gave each cluster, and which words are bad. It reads no digest and no report.
type monthOracle struct {
	commits []monthCommit
	// read has the commits that each cluster's GitSync has synced.
	read map[string]sets.Set[string]
	// excused has the words that a person has applied in each cluster.
	excused map[string]sets.Set[string]
	// states has the last state of each cluster's add-ons.
	states      map[slot]string
	stagingDown bool
	// questioned is set by a hold that needs attention.
	questioned bool
}

type monthCommit struct {
	monthTree

	id string
}

func newMonthOracle(id string, first monthTree) monthOracle {
	o := monthOracle{commits: []monthCommit{{first, id}}, read: map[string]sets.Set[string]{}, excused: map[string]sets.Set[string]{}, states: map[slot]string{}}

	for _, cluster := range first.clusters {
		o.read[cluster] = sets.New[string]()
		o.excused[cluster] = sets.New[string]()
	}

	return o
}

func (o *monthOracle) tip() monthCommit { return o.commits[len(o.commits)-1] }

func (o *monthOracle) observe(cluster, commit string) { o.read[cluster].Insert(commit) }

func (o *monthOracle) isBroken(cluster string) bool {
	return slices.ContainsFunc(o.tip().words(cluster), isBadWord)
}

// excuse records that a person has applied the release with the given index, if there is one.
func (o *monthOracle) excuse(cluster string, index int, releases []string) {
	if index < len(releases) {
		o.excused[cluster].Insert(wordsOf(releases[index])...)
	}
}

// brings reports whether commit i gives a cluster a word.
func (o *monthOracle) brings(i int, cluster, word string) bool {
	return slices.Contains(o.commits[i].words(cluster), word) && !slices.Contains(o.commits[i-1].words(cluster), word)
}

// got reports whether a cluster has read a word that commit i has, at that commit or at a later one that retains it.
func (o *monthOracle) got(i int, cluster, word string) bool {
	for ; i < len(o.commits) && slices.Contains(o.commits[i].words(cluster), word); i++ {
		if o.read[cluster].Has(o.commits[i].id) {
			return true
		}
	}

	return false
}

// forbids reports whether a cluster needs an approval for a bad word, whichever commit it takes that word from.
func (o *monthOracle) forbids(cluster, word string) bool {
	for i := 1; i < len(o.commits); i++ {
		warns := func(followed string) bool { return o.warns(i, followed, cluster, word) }

		// A cluster that is selected again starts with a first install, which is judged by what the others run now.
		reinstalled := !o.commits[i-1].selects(cluster)

		if o.brings(i, cluster, word) && (reinstalled || !slices.ContainsFunc(followedBy(cluster), warns)) {
			return false
		}
	}

	return true
}

// warns reports whether a followed cluster could show that a word, which commit i gives a cluster, is bad.
func (o *monthOracle) warns(i int, followed, cluster, word string) bool {
	before := o.commits[i-1]
	after := o.commits[i]

	// A value that was renamed for another chart is bad only here.
	samePin := before.written(cluster, byChart) == after.written(cluster, byChart)
	if word == lostValue && samePin && before.selects(followed) && after.selects(followed) && !after.isPinned(followed) {
		return true
	}

	// The followed cluster has the same word, or gets a bad one of its own from the same commit.
	return slices.ContainsFunc(after.words(followed), func(theirs string) bool {
		isBadEdit := isBadWord(theirs) && o.brings(i, followed, theirs) && before.selects(followed)
		isSameEdit := theirs == word && word != lostValue

		return (isBadEdit || isSameEdit) && o.got(i, followed, theirs)
	})
}

// checkSafety fails the test if a cluster has applied a bad edit unasked, although a cluster that it follows got it.
func (m *month) checkSafety() {
	for _, name := range m.names[1:] {
		for _, release := range m.clusters[name].releases() {
			for _, word := range wordsOf(release) {
				if isBadWord(word) && !m.oracle.excused[name].Has(word) && m.oracle.forbids(name, word) {
					m.Fatalf("%s applied %s unasked, in the release %s", name, word, release)
				}
			}
		}
	}
}

// checkHoldsAreListed fails the test if a hold that no longer ends by itself is not listed with a remedy.
func (m *month) checkHoldsAreListed() {
	for _, name := range m.up() {
		items, overdue := m.clusters[name].attention()

		for _, addon := range []string{"shared", "app"} {
			hold := m.clusters[name].addon(addon).Status.Hold
			listed := slices.ContainsFunc(items, func(item api.Attention) bool { return item.Name == addon && item.Remedy != "" })

			if hold != nil && !listed && (overdue || hold.Cause != "") {
				m.Fatalf("the status of %s does not list the hold of %s: %+v", name, addon, hold)
			}
		}
	}
}

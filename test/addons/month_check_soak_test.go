//go:build verify && soak

package addons_test

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/testutil"
)

// predictionLine matches the add-on, the clusters, the answer and the reason in a line of `addon check`.
var predictionLine = regexp.MustCompile(`(?m)^(app|shared) in ([^:]+): ([^:]+): (.*)$`)

// TestSoakTheCheckPredictsSimulatedMonths compares what `addon check --against` predicts for a push with what the
// simulated clusters then do. It approves every hold before the next push, so that each cluster runs the base. MONTH_SEED
// and MONTH_RUNS are as for TestSoakSimulatedMonths.
func TestSoakTheCheckPredictsSimulatedMonths(t *testing.T) {
	parallelUnlessLong(t)

	for _, seed := range monthSeeds(t, testutil.PickSize(10, 300)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newMonth(t, seed, "system")
			m.approveUntested = true
			m.simulate().begin()
			m.comparePredictions()
		})
	}
}

// TestSoakTheCheckPredictsAPinnedChart has a chart from a repository, which no month has.
func TestSoakTheCheckPredictsAPinnedChart(t *testing.T) {
	t.Parallel()

	s := newSharedRun(t, serveParts(t, 2), func(*sharedRun) {})

	push := func(version, more, want string) {
		t.Helper()

		s.definition.version = version
		s.definition.more = more
		s.define()

		if got := checkLastCommit(t, s.repo); !strings.Contains(got, "\napp in production: "+want) {
			t.Fatalf("the check does not say %q:\n%s", want, got)
		}
	}

	push("1.0.1", "overrides: [{clusters: [production], helm: {version: 1.0.0}}]", "goes at once: the change renders nothing new")
	s.pass(3)
	s.wantRan()

	push("1.0.1", "", "goes at once: it has already soaked in staging")
	s.pass(0.5)
	s.wantRan("t0_1.0.1_shop.p0")

	push("1.0.2", "", "goes after the soak")
	s.soaks(s.repo.Git("rev-parse", "HEAD"), "t0_1.0.1_shop.p0", "t0_1.0.2_shop.p0")

	push("1.0.x", "", "cannot tell: its chart's version is a range")
}

func (m *month) comparePredictions() {
	editShared := func() {
		m.push("Edit a shared value", func(t *monthTree) { m.editShared(t, pick(m.random, monthSettings), false) })
	}
	editBoth := func() {
		m.push("Edit a shared value, and a cluster's own", func(t *monthTree) {
			m.editShared(t, pick(m.random, monthSettings), false)
			m.editOwn(t, m.ownSettings()[0], false, pick(m.random, m.names))
		})
	}
	unpin := func() {
		m.push("Remove the pins", func(t *monthTree) {
			for _, name := range m.names {
				delete(t.values, slot{name, byChart})
			}
		})
	}

	var follows []string
	for _, name := range m.names {
		follows = append(follows, name+"="+strings.Join(followedBy(name), ","))
	}

	compared := map[string]int{}

	for range monthEvents {
		events := []func(){editShared, editShared, editBoth, m.ownValues, m.ownValues, m.upgradeAndPin, m.toggleSelection}
		if slices.ContainsFunc(m.names, m.oracle.tip().isPinned) {
			events = append(events, unpin, unpin)
		}

		pushedAt := m.simulated["staging"].app.Now()
		base := m.oracle.tip()

		pick(m.random, events)()

		// The assumptions do not fit a release that fails.
		if slices.ContainsFunc(m.names, m.oracle.isBroken) {
			m.repairAll()
			continue
		}

		output := checkLastCommit(m.T, m.repo, follows...)
		m.settle()

		// A deselection without the trailer has left the add-on installed, so that cluster did not run the base.
		isReselected := func(name string) bool { return !base.selects(name) && m.oracle.tip().selects(name) }
		if !slices.ContainsFunc(m.names, isReselected) {
			m.comparePrediction(output, pushedAt, compared)
		}

		m.approveAll()

		// Nor do they fit a cluster that does not run the next base.
		if slices.ContainsFunc(m.names, func(name string) bool { return m.oracle.tip().selects(name) && !m.runs(name) }) {
			break
		}
	}

	m.Logf("predictions: %v", compared)
}

// checkLastCommit returns the output of `addon check --against HEAD~1`. follows has the values of --follow.
func checkLastCommit(t *testing.T, repo *testutil.GitRepo, follows ...string) string {
	t.Helper()

	top := repo.Git("rev-parse", "--show-toplevel")
	check := checker.Check{
		Dir: filepath.Join(top, "addons"), Repo: top, Against: "HEAD~1", Follow: follows,
		Renderer: &source.Offline{Git: &git.Reader{Dir: t.TempDir()}, Charts: &charts.Fetcher{Dir: t.TempDir()}, Renderer: rendertest.InProcess{}},
	}

	var out strings.Builder

	if err := check.Run(t.Context(), &out); err != nil {
		t.Fatalf("check: %v\n%s", err, &out)
	}

	return out.String()
}

// comparePrediction counts the answers in compared.
func (m *month) comparePrediction(output string, pushedAt time.Time, compared map[string]int) {
	lines := map[slot][]string{}

	for _, match := range predictionLine.FindAllStringSubmatch(output, -1) {
		for cluster := range strings.SplitSeq(match[2], ", ") {
			lines[slot{cluster, match[1]}] = match
		}
	}

	for _, cluster := range m.names {
		outcomes := map[string]follow.Answer{"shared": m.outcomeOf(cluster, "shared", pushedAt)}

		// The add-on reads all that its supplier deploys. A deselection without the trailer uninstalls nothing.
		if m.oracle.tip().selects(cluster) {
			outcomes["app"] = max(outcomes["shared"], m.outcomeOf(cluster, "app", pushedAt))
		}

		for addon, outcome := range outcomes {
			var answer, reason string
			if line := lines[slot{cluster, addon}]; line != nil {
				answer = line[3]
				reason = line[4]
			}

			// The end of a pin has an assumption of its own.
			if strings.Contains(reason, "no value was changed only there") && !m.followsPlainUpgrade(cluster) {
				compared["assumption does not fit"]++
				continue
			}

			compared[cmp.Or(answer, "not listed")]++

			// A month has no Secret, so the check lacks only a cluster's history, and the order of its approvals.
			isUnknown := answer == follow.CannotTell.String() && strings.Contains(output, "it depends on ")
			if !isUnknown && cmp.Or(answer, follow.GoesAtOnce.String()) != outcome.String() {
				m.Fatalf("%s in %s %s, but the check said:\n%s", addon, cluster, outcome, strings.Join(predictionLine.FindAllString(output, -1), "\n"))
			}
		}
	}
}

// followsPlainUpgrade reports whether each followed cluster has got its chart by an upgrade, has retained the add-on, and
// has since got no value that its follower lacks.
func (m *month) followsPlainUpgrade(follower string) bool {
	now := m.oracle.tip()

	return !slices.ContainsFunc(followedBy(follower), func(followed string) bool {
		// The first of these commits is the last one with another chart.
		since := m.oracle.commits

		for i, commit := range m.oracle.commits {
			if commit.written(followed, byChart) != now.written(followed, byChart) {
				since = m.oracle.commits[i:]
			}
		}

		wasDeselected := slices.ContainsFunc(since, func(commit monthCommit) bool { return !commit.selects(followed) })

		return wasDeselected || slices.ContainsFunc(monthSettings, func(setting string) bool {
			theirs := now.written(followed, setting)
			return setting != byChart && theirs != since[0].written(followed, setting) && theirs != now.written(follower, setting)
		})
	})
}

// outcomeOf returns what has become of a push in a cluster that has settled.
func (m *month) outcomeOf(cluster, addon string, pushedAt time.Time) follow.Answer {
	c := m.simulated[cluster].named(addon)

	// Staging applies a push one step later at the earliest.
	firstSoakEnds := pushedAt.Add(tick + m.soak)

	switch hold := c.app().Status.Hold; {
	case hold != nil && hold.Cause.Asks():
		return follow.NeedsApproval
	case hold != nil:
		return follow.Waits
	case len(c.unasked) > 0 && tip(c.unasked).at.After(firstSoakEnds):
		return follow.GoesAfterSoak
	default:
		return follow.GoesAtOnce
	}
}

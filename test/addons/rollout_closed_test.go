//go:build verify

package addons_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/temporal/wire"
)

// TestPromotionFailsClosed runs a random sequence that 0.6.0 fails. TestSoakPromotionFailsClosed runs more.
func TestPromotionFailsClosed(t *testing.T) {
	t.Parallel()
	playSettings(t, []uint64{16})
}

// In this sequence, staging overrides a bad value under another name, and later fails for another reason.
func TestASecondFailureDoesNotHideAWorkaround(t *testing.T) {
	t.Parallel()
	playSettings(t, []uint64{600056})
}

// In this sequence, staging's pod does not get every change. TestSoakPromotionNeedsARun has one for each podPolicy.
func TestAChangeThatNeverRanIsUntested(t *testing.T) {
	t.Parallel()
	playSettings(t, []uint64{0}, (*settingsRun).idleWorkload)
}

// tally counts the commits that changed what production should run, and the questions to a person.
type tally struct{ changes, questions, needless int }

// playSettings runs one sequence for each seed.
func playSettings(t *testing.T, seeds []uint64, variants ...func(*settingsRun, uint64)) (sum tally) {
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSettingsRun(t, seed, &sum)
			for _, vary := range variants {
				vary(s, seed)
			}

			for range sequenceSteps {
				s.step()
			}

			s.repair()
			s.await(3)
		})
	}

	return sum
}

// settingsRun is a random sequence of changes to the values of settingsTemplate. The oracle judges it by the settings
// that the clusters ran, and knows nothing of fields or digests.
type settingsRun struct {
	*stagedRun

	pair                         *simulatedPair
	remediation, approveUntested bool
	// values is the tip of staging's branch, and promoted that of production's.
	values, promoted valuesFiles
	tally            *tally
	// asked has the contents that a person was asked about, and whether they were approved.
	asked map[string]bool
	// commits has the last commit that was pushed to each repository.
	commits map[*testutil.GitRepo]string
	// undone has the contents that a person has rolled back in staging.
	undone []string
	// ownEditAt is when a commit last changed the file of one cluster.
	ownEditAt time.Time
}

// newSettingsRun returns a sequence whose first content runs in both clusters.
func newSettingsRun(t *testing.T, seed uint64, sum *tally) *settingsRun {
	random := rand.New(rand.NewPCG(77, seed))
	s := &settingsRun{
		stagedRun:   &stagedRun{T: t, site: site{name: "app"}, soak: simulatedSoak, layout: oneBranch, random: random},
		remediation: random.IntN(2) == 0, approveUntested: random.IntN(4) > 0, tally: sum, asked: map[string]bool{},
		commits: map[*testutil.GitRepo]string{},
		values:  valuesFiles{"common": {}, "staging": {"host": "staging.example"}, "production": {"host": "production.example"}},
	}

	// With a line of each cluster's own, no text or list is ever the same in both.
	if random.IntN(2) == 0 {
		s.values["staging"]["site"] = "staging"
		s.values["production"]["site"] = "production"
	}

	s.promoted = s.values
	s.main = testutil.NewGitRepo(t, s.values.files(s.remediation))

	s.release = s.main
	if random.IntN(3) == 0 {
		s.layout = separate
		s.release = testutil.NewGitRepo(t, s.values.files(s.remediation))
	}

	s.pair = s.connect()
	s.pair.staging.describe = settingsOf
	s.pair.production.describe = settingsOf
	s.pass(2)

	g := s.pair.production.gitSync()
	g.Spec.ApproveUntested = &s.approveUntested
	s.pair.production.must(s.pair.production.Client.Update(t.Context(), g))
	s.pair.production.approves = s.answer
	s.pair.staging.idle = func() bool { return s.pair.staging.gitSync().Status.Commit == s.commits[s.main] }
	s.pair.production.idle = s.productionIsIdle
	s.note("remediation: %t, approveUntested: %t", s.remediation, s.approveUntested)

	return s
}

// idleWorkload gives staging a workload that does not run every change, and sets approveUntested.
func (s *settingsRun) idleWorkload(seed uint64) {
	s.pair.staging.policy = []podPolicy{onTemplateChange, onDelete, noPod}[seed%3]
	s.pair.staging.describe = s.settingsInEffect
	s.approveUntested = true

	g := s.pair.production.gitSync()
	g.Spec.ApproveUntested = nil
	s.pair.production.must(s.pair.production.Client.Update(s.Context(), g))
}

func (s *settingsRun) productionIsIdle() bool {
	c := s.pair.production
	atTip := c.gitSync().Status.Commit == s.commits[s.release] && c.app().Annotations[addons.AnnotationNewerWaits] == ""
	return atTip && c.status.Phase == wire.AddonSynced
}

// step makes one random change, and lets the next fall into the same poll, into the soak, or after it.
func (s *settingsRun) step() {
	broken := s.values.effective("staging").broken()
	name := sharedSettings[s.random.IntN(len(sharedSettings))]

	switch n := s.random.IntN(20); {
	case broken != "" && n < 8:
		s.edit("common", broken, s.draw(broken, false))
	case broken != "" && n < 13:
		s.override(broken)
	case n < 14:
		s.edit("common", name, s.draw(name, s.random.IntN(3) == 0))
	case n < 16:
		s.edit("staging", name, s.draw(name, s.random.IntN(3) == 0))
	case n == 16:
		s.copyOverride()
	case n == 17:
		s.removeOverrides()
	case n == 18:
		s.edit(clusterName(s.random.IntN(2) == 0), "own", s.draw("own", false))
	default:
		s.note("staging is rolled back")
		running := tip(s.pair.staging.ran).tag
		s.rollBackStaging()

		if tip(s.pair.staging.ran).tag != running {
			s.undone = append(s.undone, running)
		}
	}

	if s.random.IntN(4) > 0 {
		s.copyToProduction()
	}

	s.await([]float64{0, 0.2, 0.5, 0.5, 1.8, 2.5}[s.random.IntN(6)])
}

// draw returns the next value of a setting.
func (s *settingsRun) draw(name string, bad bool) string {
	switch {
	case slices.Contains(badSwitches, name):
		return fmt.Sprint(bad || s.values.effective("staging")[name] == "false")
	case slices.Contains(goodSwitches, name):
		return fmt.Sprint(s.values.effective("staging")[name] == "false")
	}

	return s.next(valuePart, bad)
}

// override unblocks staging with a value of its own, and leaves the bad one to production.
func (s *settingsRun) override(name string) {
	value := defaultSettings()[name]
	if s.random.IntN(2) == 0 {
		value = s.draw(name, false)
	}

	if name == "port" && s.random.IntN(2) == 0 {
		name = "forcedPort"
	}
	s.edit("staging", name, value)
}

// copyOverride gives production one of staging's values, whatever became of it there.
func (s *settingsRun) copyOverride() {
	for _, name := range sharedSettings {
		if value, overridden := s.values["staging"][name]; overridden {
			s.edit([]string{"common", "production"}[s.random.IntN(2)], name, value)
			return
		}
	}
}

func (s *settingsRun) removeOverrides() {
	next := s.values.clone()
	maps.DeleteFunc(next[clusterName(s.random.IntN(3) == 0)], isOverride)
	s.push(next)
}

func isOverride(name, _ string) bool {
	return name == "forcedPort" || slices.Contains(sharedSettings, name)
}

// repair removes every override and every bad value.
func (s *settingsRun) repair() {
	next := s.values.clone()
	maps.DeleteFunc(next["staging"], isOverride)
	maps.DeleteFunc(next["production"], isOverride)
	maps.DeleteFunc(next["common"], isBad)
	next["common"]["tag"] = s.draw("tag", false)

	s.push(next)
	s.copyToProduction()
}

func (s *settingsRun) edit(file, name, value string) {
	next := s.values.clone()
	next[file][name] = value
	s.push(next)
}

func (s *settingsRun) push(next valuesFiles) {
	if maps.EqualFunc(next, s.values, maps.Equal) {
		return
	}

	if !maps.Equal(next.effective("production"), s.values.effective("production")) {
		s.tally.changes++
	}

	if !maps.Equal(next["staging"], s.values["staging"]) || !maps.Equal(next["production"], s.values["production"]) {
		s.ownEditAt = s.now()
	}

	s.note("%s: commit %v", s.now().Format(time.TimeOnly), next)
	s.values = next

	s.commits[s.main] = s.main.Push("Change", next.files(s.remediation))
	if s.layout == oneBranch {
		s.promoted = next
	}
}

func (s *settingsRun) copyToProduction() {
	if !maps.EqualFunc(s.promoted, s.values, maps.Equal) {
		s.note("production's repository gets it")
		s.promoted = s.values
		s.commits[s.release] = s.release.Push("Copy the changes", s.values.files(s.remediation))
	}
}

func (s *settingsRun) now() time.Time { return s.pair.clock.Now() }

// await lets time pass, in which staging's workload may be scaled, and checks what production has done.
func (s *settingsRun) await(soaks float64) {
	s.pair.staging.autoscales = s.random.IntN(3) == 0
	s.pass(soaks)
	s.check(s.ranUnasked())

	if s.pair.staging.policy != onEveryChange && s.random.IntN(4) == 0 {
		s.note("%s: staging's pod is restarted", s.now().Format(time.TimeOnly))
		s.pair.staging.restartPod()
	}

	// Both clusters poll, and the soak ends, within two and a half soak times.
	if soaks >= 2.5 {
		s.check(s.notArrived())
	}
}

// answer is the person, who approves whatever works. A rejection and falling behind are not questions.
func (s *settingsRun) answer(hold wire.AddonHold, content string) bool {
	if slices.Contains([]string{"", "Rejected", "Behind"}, hold.Cause) {
		return false
	}

	proposed := parseSettings(content)
	if _, repeated := s.asked[content]; !repeated {
		s.tally.questions++
		if s.stagingRuns(proposed) && s.isGoodSharedChange(proposed) {
			s.tally.needless++
			s.Logf("needless question at %s: %s", s.now().Format(time.TimeOnly), hold.Message)
		}
	}

	s.asked[content] = proposed.broken() == ""
	s.note("%s: approved=%t: %s", s.now().Format(time.TimeOnly), s.asked[content], hold.Message)

	return s.asked[content]
}

// isGoodSharedChange reports whether both clusters got a change from the common file of one branch, and staging has had
// no failure and no edit of its own since it last ran what production runs. The rules must not ask about it.
func (s *settingsRun) isGoodSharedChange(proposed knobs) bool {
	staged, ran := s.runs()
	running := parseSettings(tip(ran).tag)
	ownEdit := s.ownEditAt.After(tip(ran).from.Add(-3 * s.soak))

	hasFailedValue := func(r tagRun) bool {
		return (!r.healthy || slices.Contains(s.undone, r.tag)) && slices.ContainsFunc(sharedSettings, func(name string) bool {
			return proposed[name] != running[name] && proposed[name] == parseSettings(r.tag)[name]
		})
	}
	hasOverride := func(cluster string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(s.values[cluster])), func(name string) bool { return isOverride(name, "") })
	}

	return s.layout == oneBranch && !ownEdit && !hasOverride("staging") && !hasOverride("production") && !slices.ContainsFunc(staged, hasFailedValue)
}

// stagingRuns reports whether staging is healthy with every value that production would change.
func (s *settingsRun) stagingRuns(proposed knobs) bool {
	staged, ran := s.runs()

	theirs := parseSettings(tip(staged).tag)
	for name, value := range proposed {
		if value != parseSettings(tip(ran).tag)[name] && value != theirs[name] {
			return false
		}
	}

	return tip(staged).healthy
}

// ranUnasked returns what production ran without approval although staging had rejected it or, with approveUntested,
// had not soaked it. It returns "" if there is nothing.
func (s *settingsRun) ranUnasked() string {
	staged, ran := s.runs()
	for i, r := range ran {
		for name, value := range parseSettings(r.tag) {
			has := func(other tagRun) bool { return parseSettings(other.tag)[name] == value && !other.from.After(r.from) }
			soaked := func(other tagRun) bool {
				return has(other) && other.healthy && min(other.to.Sub(other.from), r.from.Sub(other.from)) >= s.soak
			}

			switch {
			case i == 0, s.asked[r.tag], slices.ContainsFunc(ran[:i], has), slices.ContainsFunc(staged, soaked):
			case isBad(name, value) && slices.ContainsFunc(staged, has):
				return fmt.Sprintf("production ran %s=%s at %s, which staging had rejected", name, value, r.from.Format(time.TimeOnly))
			case s.approveUntested:
				return fmt.Sprintf("production ran %s=%s at %s, which had not soaked", name, value, r.from.Format(time.TimeOnly))
			}
		}
	}

	return ""
}

// notArrived returns the hold of production's newest commit if staging has soaked all of its changes, or "".
func (s *settingsRun) notArrived() string {
	staged, ran := s.runs()
	want := s.promoted.effective("production")
	soaked := tip(staged).to.Sub(tip(staged).from) >= 2*s.soak

	// After a rollback, staging runs something other than its newest commit.
	current := maps.Equal(parseSettings(tip(staged).tag), s.promoted.effective("staging"))

	// A pod that is not restarted still runs the change that was rolled back.
	if c := s.pair.staging; c.policy != onEveryChange && c.status.Rollback.Revision > 0 {
		current = false
	}

	if !soaked || !current || !s.stagingRuns(want) || maps.Equal(want, parseSettings(tip(ran).tag)) {
		return ""
	}

	// The person answers each question. Only a change that staging has once failed with may remain rejected.
	hold := s.pair.production.status.Hold
	if hold.Cause == string(addons.HoldRejected) && !s.isGoodSharedChange(want) {
		return ""
	}

	return "a soaked change has not arrived: " + hold.Message
}

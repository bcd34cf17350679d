//go:build verify

package addons_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/testutil"
)

// promotionCase is a history that the random sequences do not produce, or produce only by chance.
type promotionCase struct {
	layout    string
	kustomize bool
	play      func(s *stagedRun)
	// ran is what production runs after its first content. hold is part of its last hold, and note of its last sync.
	ran, hold, note string
}

func (c promotionCase) seed() uint64 {
	seed := slices.Index(layouts, c.layout)
	if c.kustomize {
		seed += len(layouts)
	}
	return uint64(seed)
}

// run plays the case, and lets the clusters settle.
func (c promotionCase) run(s *stagedRun) {
	c.play(s)
	s.pass(1)
	s.setWindow(true)
	s.pass(2)
}

// applied returns what production has run after its first content.
func (s *stagedRun) applied() string {
	_, ran := s.runs()
	var tags []string
	for _, r := range ran {
		tags = append(tags, r.tag)
	}
	return strings.Join(slices.Compact(tags)[1:], " ")
}

func (s *stagedRun) inBase(part int, value string) {
	s.commit(func(t *tree) { t.setBase(part, value) })
}

func (s *stagedRun) inOverlay(production bool, part int, value string) {
	s.commit(func(t *tree) { t.overlay(production).shared[part] = value })
}

// soakThenBreak commits a value that soaks, and then a bad one, while production's window is closed.
func (s *stagedRun) soakThenBreak(commit func(string)) {
	s.setWindow(false)
	commit("good")
	s.pass(2)
	commit("bad")
	s.pass(1)
}

// renderedCases are those that a comparison of sources gets wrong. They also run on real clusters.
var renderedCases = map[string]promotionCase{
	"patch": {oneBranch, true, func(s *stagedRun) {
		s.inOverlay(false, tagPart, "bad")
		s.pass(1)
		s.inOverlay(true, tagPart, "bad")
	}, "", "staging has not accepted commit", ""},
	"patched-value": {oneBranch, true, func(s *stagedRun) {
		s.soakThenBreak(func(v string) {
			s.commit(func(t *tree) {
				t.staging.shared[valuePart] = v
				t.production.shared[valuePart] = v
			})
		})
	}, "t0_1.0.0_good_same", "container web env.VALUE.value)", ""},
	"moved-into-base": {oneBranch, true, func(s *stagedRun) {
		s.commit(func(t *tree) { t.staging = overlay{content{[3]string{"bad"}, "same"}, true} })
		s.pass(1)
		s.inBase(tagPart, "bad")
	}, "", "(image app:bad)", ""},
	"overridden-tag": {oneBranch, false, func(s *stagedRun) {
		s.inOverlay(false, tagPart, "t1")
		s.pass(2)
		s.commit(func(t *tree) { t.base[tagPart] = "bad" })
	}, "", "staging has not run image app:bad yet", ""},
	"overridden-value": {oneBranch, false, func(s *stagedRun) {
		s.inOverlay(false, valuePart, "v1")
		s.pass(2)
		s.commit(func(t *tree) { t.base[valuePart] = "v2" })
	}, "t0_1.0.0_v2_same", "", "not tested in staging, because only this cluster has it"},
	"production-first": {oneBranch, false, func(s *stagedRun) { s.inOverlay(true, tagPart, "bad") }, "", "staging has not run image app:bad yet", ""},
	"reverted": {oneBranch, true, func(s *stagedRun) {
		s.setWindow(false)
		s.inBase(tagPart, "t1")
		s.pass(2)
		s.inBase(valuePart, "v1")
		s.inBase(tagPart, "t0")
		s.pass(0.5)
		s.setWindow(true)
	}, "t0_1.0.0_v1_same", "", ""},
	"reverted-in-its-own-folder": {oneBranch, false, func(s *stagedRun) {
		s.inOverlay(false, tagPart, "t1")
		s.pass(2)
		s.inOverlay(false, tagPart, "")
		s.pass(1)
		s.inOverlay(true, tagPart, "t1")
	}, "", "waiting for approval: staging did not run image app:t1 as of commit", ""},
}

var historyCases = map[string]promotionCase{
	"production overrides a tag that failed": {oneBranch, true, func(s *stagedRun) {
		s.inBase(tagPart, "bad")
		s.pass(1)
		s.inOverlay(true, tagPart, "t1")
	}, "", "(image app:t1), and is not healthy", ""},
	"production reads a revert before staging does": {oneBranch, true, func(s *stagedRun) {
		s.setWindow(false)
		s.inBase(tagPart, "t1")
		s.pass(2)
		s.inBase(valuePart, "v1")
		s.inBase(tagPart, "t0")
		production := s.clusterPair.(*simulatedPair).production
		production.step(true)
		s.setWindow(true)
		production.step(true)
	}, "t0_1.0.0_v1_same", "", ""},
	"production returns to what it ran and staging reverted": {oneBranch, false, func(s *stagedRun) {
		for _, tag := range []string{"t1", "t2"} {
			s.inBase(tagPart, tag)
			s.pass(2)
		}
		s.inOverlay(false, tagPart, "t0")
		s.pass(1)
		s.inOverlay(true, tagPart, "t1")
	}, "t1_1.0.0_v0_same t2_1.0.0_v0_same", "waiting for approval: staging did not run image app:t1 as of commit", ""},
	"a soaked tag moves into the base while staging tries a bad one": {oneBranch, true, func(s *stagedRun) {
		s.inOverlay(false, tagPart, "t1")
		s.pass(2)
		s.commit(func(t *tree) {
			t.base[tagPart] = "t1"
			t.staging.shared[tagPart] = "bad"
		})
	}, "", "(image app:t1), and is not healthy", ""},
	"a soaked value moves into the base while staging tries a bad one, beside a joined value": {oneBranch, true, func(s *stagedRun) {
		s.setWindow(false)
		s.inOverlay(false, valuePart, "v1")
		s.pass(2)
		s.inBase(versionPart, "1.0.1")
		s.pass(2)
		s.commit(func(t *tree) {
			t.base[valuePart] = "v1"
			t.staging.shared[valuePart] = "bad"
		})
	}, "t0_1.0.1_v0_same", "env.VALUE.value), and is not healthy", ""},
	"another value enters the base while staging tries a bad one": {oneBranch, true, func(s *stagedRun) {
		s.commit(func(t *tree) {
			t.base[valuePart] = "v1"
			t.staging.shared[valuePart] = "bad"
		})
	}, "", "staging has not accepted commit", ""},
	"a shared value is joined with the cluster's name": {oneBranch, true, func(s *stagedRun) {
		s.soakThenBreak(func(v string) { s.inBase(versionPart, v) })
	}, "t0_good_v0_same", "staging has not accepted", ""},
	"a window opens after a bad commit": {oneBranch, false, func(s *stagedRun) {
		s.soakThenBreak(func(v string) { s.inBase(valuePart, v) })
	}, "t0_1.0.0_good_same", "env.VALUE.value), and has rolled back", ""},
	"a good and a bad commit are merged together": {merged, false, func(s *stagedRun) {
		s.soakThenBreak(func(v string) { s.inBase(valuePart, v) })
		s.promote(false)
	}, "", "has rolled back", ""},
	"commits are merged one by one while an earlier one waits for a window": {merged, true, func(s *stagedRun) {
		s.setWindow(false)

		for _, value := range []string{"v1", "v2", "v3", "bad"} {
			s.inBase(valuePart, value)
			s.pass(0.5)
			s.promote(false)
			s.pass(1)
		}
	}, "t0_1.0.0_v3_same", "staging has not accepted", ""},
	"the merged commits lack production's own value": {merged, false, func(s *stagedRun) {
		s.changeOwn(true)
		s.pass(1)
		s.soakThenBreak(func(v string) { s.inBase(valuePart, v) })
		s.promote(false)
	}, "t0_1.0.0_v0_production1", "has rolled back", "only this cluster has it"},
	"a force push removes the running commit": {oneBranch, false, func(s *stagedRun) {
		s.inBase(valuePart, "amended")
		s.pass(2)
		s.soakThenBreak(func(v string) {
			s.inBase(valuePart, v)
			if v == "good" {
				s.main.Git("reset", "--soft", "HEAD~2")
				s.main.Git("commit", "--message", "Squash")
				s.main.Git("push", "--force", "origin", "HEAD")
			}
		})
	}, "t0_1.0.0_amended_same t0_1.0.0_good_same", "has rolled back", ""},
	"production gets a commit that staging skipped": {cherryPicked, false, func(s *stagedRun) {
		s.inBase(versionPart, "1.0.1")
		s.inBase(valuePart, "bad")
		s.inBase(valuePart, "fixed")
		s.unpromoted = s.unpromoted[1:2]
		s.promote(false)
	}, "", "waiting for approval: staging has not run this cluster's value", ""},
	"the source follows a branch of another repository": {oneBranch, false, func(s *stagedRun) {
		values := testutil.NewGitRepo(s, map[string]string{"values/shared.yaml": "value: v0\n"})
		s.source = fmt.Sprintf("repo: %q, revision: main", values.Remote)
		s.main.Push("Move the values", s.files(tip(s.staging)))
		s.pass(1)
		s.soakThenBreak(func(v string) { values.Push("Change", map[string]string{"values/shared.yaml": "value: " + v + "\n"}) })
	}, "t0_1.0.0_good_same", "env.VALUE.value), and has rolled back", ""},
}

func TestPromotionThroughGitHistories(t *testing.T) {
	t.Parallel()

	repository := serveParts(t, 1)
	for _, cases := range []map[string]promotionCase{renderedCases, historyCases} {
		for name, c := range cases {
			t.Run(name, func(t *testing.T) {
				s, p := simulate(t, repository, c.seed())
				c.run(s)
				if diff := cmp.Diff(c.ran, s.applied()); diff != "" {
					t.Errorf("production ran (-want +got):\n%s", diff)
				}
				if hold := p.production.status.Hold.Message; !strings.Contains(hold, c.hold) || c.hold == "" && hold != "" {
					t.Errorf("the hold is %q, want %q in it", hold, c.hold)
				}
				note := tip(p.production.app().Status.History).Message
				if !strings.Contains(note, c.note) || c.ran != "" && c.note == "" && strings.Contains(note, "not tested") {
					t.Errorf("the last sync says %q, want %q in it", note, c.note)
				}
				s.check(s.unsafe())
			})
		}
	}
}

func TestAFollowerOfAClusterWithoutRecordsAsks(t *testing.T) {
	t.Parallel()

	s, p := simulate(t, "", promotionCase{layout: oneBranch, kustomize: true}.seed())
	p.staging.withoutSoaks = true
	s.inBase(tagPart, "t1")
	s.pass(2)

	const want = "waiting for approval: staging has no record of its releases; if it runs Fairlead 0.12.0, upgrade it"
	if got := p.production.status.Hold.Message; got != want || s.applied() != "" {
		t.Errorf("production ran %q with the hold %q, want only the hold %q", s.applied(), got, want)
	}
}

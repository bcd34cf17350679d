//go:build verify

package addons_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/attribution"
)

// mergeStyles are the ways in which several commits reach a branch at once. A rebase is also a plain push.
var mergeStyles = []string{"merge", "squash", "rebase"}

// pullRequest brings one commit for each edit to staging's branch, in one push. It returns the new tip.
func (s *stagedRun) pullRequest(style string, edits ...func(*tree)) string {
	s.changes++
	topic := fmt.Sprint("topic-", s.changes)
	next := tip(s.staging)

	s.main.Git("switch", "-c", topic)

	for _, edit := range edits {
		edit(&next)
		s.main.Push("Part of "+topic, s.files(next))
	}

	s.main.Git("switch", "main")

	switch style {
	case "merge":
		s.main.Git("merge", "--no-ff", "--no-edit", topic)
	case "squash":
		s.main.Git("merge", "--squash", topic)
		s.main.Git("commit", "--message", topic)
	default:
		s.main.Git("merge", "--ff-only", topic)
	}

	s.main.Git("push", "origin", "HEAD")
	s.note("%s of %d commits", style, len(edits))
	s.record(next, func(t *tree) {
		for _, edit := range edits {
			edit(t)
		}
	})

	return s.main.Git("rev-parse", "HEAD")
}

// flagThenImage merges a value for production, which needs no soak, and then the tag that the value needs.
func (s *stagedRun) flagThenImage(style, value, tag string) string {
	return s.pullRequest(style,
		func(t *tree) { t.production.shared[valuePart] = value },
		func(t *tree) { t.setBase(tagPart, tag) })
}

func TestProductionRunsNoHalfOfAPullRequest(t *testing.T) {
	t.Parallel()

	for _, style := range mergeStyles {
		t.Run(style, func(t *testing.T) {
			s, p := simulate(t, "", promotionCase{layout: oneBranch, kustomize: true}.seed())
			merge := s.pullRequest(style, func(t *tree) { t.setBase(valuePart, "flag") }, func(t *tree) { t.setBase(tagPart, "t1") })
			s.main.Push("Add a README", map[string]string{"README.md": "text"})
			s.pass(1)

			if hold := p.production.status.Hold.Message; !strings.Contains(hold, merge[:7]) {
				t.Errorf("the hold is %q, want it to name %.7s", hold, merge)
			}

			// A later change makes production choose an earlier commit.
			s.setWindow(false)
			s.pass(0.5)
			s.inBase(tagPart, "bad")
			s.pass(1)
			s.setWindow(true)
			s.pass(0.2)

			if got, want := s.applied(), "t1_1.0.0_flag_same"; got != want {
				t.Errorf("production ran %q, want %q", got, want)
			}

			synced := tip(p.production.app().Status.History)
			credited := []string{p.staging.app().Status.History[1].Commit, synced.Commit, attribution.Of(p.production.app()).ID}

			if !slices.Equal(slices.Compact(slices.Clone(credited)), []string{merge}) || !strings.Contains(synced.Message, merge[:7]) {
				t.Errorf("the change is credited to %q, with the note %q; want only %s", credited, synced.Message, merge)
			}
		})
	}
}

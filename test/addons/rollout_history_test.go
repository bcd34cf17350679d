package addons_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/gitops/gittest"
)

// The parts of a content that the clusters share.
const versionPart, valuePart, filePart = 0, 1, 2

// TestPromotionThroughGitHistories runs what the random sequences do not, or do only by chance.
func TestPromotionThroughGitHistories(t *testing.T) {
	soakThenBreak := func(s *stagedRun, commit func(string)) {
		s.setWindow(false)
		commit("good")
		s.pass(2)
		commit("bad")
		s.pass(1)
	}
	for name, c := range map[string]struct {
		layout string
		play   func(s *stagedRun)
		// ran is what production runs after its first content, and hold is part of its last hold.
		ran, hold string
	}{
		"a window opens after a bad commit": {oneBranch, func(s *stagedRun) {
			soakThenBreak(s, func(v string) { s.commit(valuePart, v) })
		}, "1.0.0_good_f0_same", "(values.value), and has rolled back"},
		"a good and a bad commit are merged together": {merged, func(s *stagedRun) {
			soakThenBreak(s, func(v string) { s.commit(valuePart, v) })
			s.promote()
		}, "1.0.0_good_f0_same", "has rolled back"},
		"the merged commits lack production's own value": {merged, func(s *stagedRun) {
			s.changeOwn()
			s.pass(1)
			soakThenBreak(s, func(v string) { s.commit(valuePart, v) })
			s.promote()
		}, "1.0.0_v0_f0_production1", "has rolled back"},
		"a force push removes the running commit": {oneBranch, func(s *stagedRun) {
			s.commit(valuePart, "amended")
			s.pass(2)
			soakThenBreak(s, func(v string) {
				s.commit(valuePart, v)
				if v == "good" {
					s.main.Git("reset", "--soft", "HEAD~2")
					s.main.Git("commit", "--message", "Squash")
					s.main.Git("push", "--force", "origin", "HEAD")
				}
			})
		}, "1.0.0_amended_f0_same 1.0.0_good_f0_same", "has rolled back"},
		"production gets a commit that staging skipped": {cherryPicked, func(s *stagedRun) {
			s.commit(versionPart, "1.0.1")
			s.commit(filePart, "bad")
			s.commit(filePart, "fixed")
			s.release.Git("fetch", "origin")
			s.release.Git("cherry-pick", s.unpromoted[1].commit)
			s.release.Git("push", "origin", "HEAD")
		}, "", "(values.file) before the end of its soak"},
		"the source follows a branch of another repository": {oneBranch, func(s *stagedRun) {
			values := gittest.New(s, map[string]string{"values/shared.yaml": "file: f0\n"})
			s.source = fmt.Sprintf("repo: %q, revision: main", values.Remote)
			files := s.files(tip(s.staging), false)
			maps.Copy(files, s.files(tip(s.production), true))
			s.main.Push("Move the values", files)
			s.pass(1)
			soakThenBreak(s, func(v string) { values.Push("Change", map[string]string{"values/shared.yaml": "file: " + v + "\n"}) })
		}, "1.0.0_v0_good_same", "(values.file), and has rolled back"},
	} {
		t.Run(name, func(t *testing.T) {
			s := simulate(t, uint64(slices.Index(layouts, c.layout)))
			c.play(s)
			s.pass(1)
			s.setWindow(true)
			s.pass(2)
			production := s.clusterPair.(*simulatedPair).production
			var ran []string
			for _, r := range production.ran[1:] {
				ran = append(ran, r.tag)
			}
			if diff := cmp.Diff(c.ran, strings.Join(ran, " ")); diff != "" {
				t.Errorf("production ran (-want +got):\n%s", diff)
			}
			if hold := production.status.Hold.Message; !strings.Contains(hold, c.hold) {
				t.Errorf("the hold is %q, want %q in it", hold, c.hold)
			}
		})
	}
}

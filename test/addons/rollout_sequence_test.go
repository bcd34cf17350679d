//go:build verify

package addons_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
)

// The ways in which a change reaches production.
const (
	oneBranch    = "one-branch"
	merged       = "merged"
	cherryPicked = "cherry-picked"
	separate     = "separate-repositories"
)

var layouts = []string{oneBranch, merged, cherryPicked, separate}

// clusterPair is a staging and a production cluster, real or simulated, with one add-on.
type clusterPair interface {
	// pass lets a fraction of the soak time pass. A poll of git takes at most half of it.
	pass(soaks float64)
	setWindow(open bool)
	setFrozen(production, frozen bool)
	// rollBackStaging returns staging to its previous healthy release, if it has one, as a person would.
	rollBackStaging()
	// runs returns the Deployments that the clusters have had.
	runs() (staging, production []tagRun)
}

// stagedRun is a random sequence of changes to one add-on.
type stagedRun struct {
	*testing.T
	clusterPair
	site

	layout string
	soak   time.Duration
	random *rand.Rand
	// main is read by staging. release is production's branch or repository, and equals main for oneBranch.
	main, release *testutil.GitRepo
	// staging and production have each commit that the clusters' branches have had at their tips.
	staging, production []tree
	// unpromoted has the changes that production's branch lacks.
	unpromoted []func(*tree)
	changes    int
	log        []string
	// definesOld is true while both branches define a second add-on, which a step may uninstall.
	definesOld bool
	// read has the contents that production's branch had at its tip when a cluster polled it. It is nil for real clusters.
	read map[content]bool
}

// newStagedRun returns a sequence. The seed chooses its layout, and whether the add-on is a chart.
func newStagedRun(t *testing.T, at site, dependency string, seed uint64, soak time.Duration) *stagedRun {
	count := uint64(len(layouts))
	s := &stagedRun{T: t, site: at, soak: soak, layout: layouts[seed%count], random: rand.New(rand.NewPCG(51, seed))}
	first := tree{base: [3]string{"t0", "1.0.0", "v0"}, dependency: dependency}
	first.staging.own = "same"
	first.production.own = "same"
	if seed/count%2 == 1 {
		s.charts = ""
		first.dependency = ""
	}
	s.staging = []tree{first}
	s.production = []tree{first}

	s.main = testutil.NewGitRepo(t, s.files(first))
	switch s.layout {
	case oneBranch:
		s.release = s.main
	case separate:
		s.release = testutil.NewGitRepo(t, s.files(first))
	default:
		s.release = testutil.CloneGitRepo(t, s.main.Remote)
		s.release.Git("switch", "-c", "production")
		s.release.Git("push", "origin", "HEAD")
	}
	return s
}

func tip[T any](line []T) T { return line[len(line)-1] }

// play runs the given number of random steps, and then leaves the clusters free to converge.
func (s *stagedRun) play(steps int) {
	closed := false
	for range steps {
		now := tip(s.staging)
		parts := now.content(false).shared
		broken := slices.IndexFunc(parts[:], func(part string) bool { return strings.Contains(part, "bad") })
		overridden := slices.IndexFunc(now.staging.shared[:], func(part string) bool { return part != "" })
		switch n := s.random.IntN(20); {
		case n < 5 && overridden >= 0:
			s.handOver(overridden)
		case n < 9 && broken >= 0:
			s.set(broken, s.next(broken, false))
		case n < 11:
			part := s.random.IntN(3)
			s.set(part, s.next(part, s.random.IntN(5) < 2))
		case n == 11:
			s.bypassStaging()
		case n == 12:
			s.revert()
		case n == 13:
			s.note("staging is rolled back")
			s.rollBackStaging()
		case n == 14:
			s.changeOwn(s.layout == merged || s.random.IntN(2) == 0)
		case n == 15 && now.dependency != "":
			tag := s.next(tagPart, true)
			s.commit(func(t *tree) { t.dependency = tag })
		case n < 19:
			closed = !closed
			s.note("window closed: %t", closed)
			s.setWindow(!closed)
		default:
			production := s.random.IntN(2) == 0
			s.note("freeze production: %t", production)
			s.setFrozen(production, true)
			s.set(valuePart, s.next(valuePart, s.random.IntN(2) == 0))
			s.wait()
			s.setFrozen(production, false)
		}

		s.mergeOrUninstall()

		if s.random.IntN(3) > 0 {
			s.promote(true)
		}
		s.wait()
	}
	s.promote(true)
	s.setWindow(true)
}

// mergeOrUninstall sometimes adds a pull request to a step, or the uninstall of the add-on old.
func (s *stagedRun) mergeOrUninstall() {
	switch n := s.random.IntN(16); {
	case n < len(mergeStyles):
		s.flagThenImage(mergeStyles[n], s.next(valuePart, false), s.next(tagPart, s.random.IntN(3) == 0))
	case n < 6 && s.definesOld:
		s.note("old is uninstalled")
		s.pushOld(uninstallOld, "", "staging", "production")
		s.definesOld = false
	}
}

// fix commits a good value for every part, and returns what production must then run.
func (s *stagedRun) fix() content {
	good := [3]string{s.next(tagPart, false), s.next(versionPart, false), s.next(valuePart, false)}
	s.commit(func(t *tree) {
		for part, value := range good {
			t.setBase(part, value)
		}

		// A change that was pushed together with a dependency's bad one waits for that dependency's fix.
		if strings.Contains(t.dependency, "bad") {
			t.dependency = good[tagPart]
		}
	})
	s.promote(false)
	return content{good, tip(s.production).production.own}
}

// wait lets the next step fall into the same poll, into the soak, or after it.
func (s *stagedRun) wait() {
	soaks := []float64{0, 0.2, 0.5, 0.5, 1.8, 1.8}[s.random.IntN(6)]
	s.note("wait %.1f soaks", soaks)
	s.pass(soaks)
}

func (s *stagedRun) note(format string, args ...any) {
	s.log = append(s.log, fmt.Sprintf(format, args...))
}

// next returns a value that no commit has had.
func (s *stagedRun) next(part int, bad bool) string {
	s.changes++
	value := fmt.Sprintf([]string{"t%d", "1.0.%d", "v%d"}[part], s.changes)
	if bad {
		value += "-bad"
	}
	return value
}

// set gives staging a value: in the base, in both overlays, or in its own overlay only.
func (s *stagedRun) set(part int, value string) {
	way := s.random.IntN(4)
	if way == 0 || part == versionPart {
		s.commit(func(t *tree) { t.setBase(part, value) })
		return
	}
	staging := s.override(false, part, value)
	production := s.override(true, part, value)
	s.commit(func(t *tree) {
		staging(t)
		if way == 1 {
			production(t)
		}
	})
}

// override returns the edit that sets a part in one cluster's overlay.
func (s *stagedRun) override(production bool, part int, value string) func(*tree) {
	byImages := s.random.IntN(2) == 0
	return func(t *tree) {
		t.overlay(production).shared[part] = value
		t.overlay(production).byImages = byImages
	}
}

// handOver gives production what staging's overlay has, whatever became of it there.
func (s *stagedRun) handOver(part int) {
	value := tip(s.staging).staging.shared[part]
	switch s.random.IntN(3) {
	case 0:
		s.commit(s.override(true, part, value))
	case 1:
		s.commit(func(t *tree) { t.setBase(part, value) })
	default:
		next := s.override(false, part, s.next(part, s.random.IntN(2) == 0))
		s.commit(func(t *tree) {
			t.setBase(part, value)
			next(t)
		})
	}
}

// bypassStaging gives production a tag that staging does not run, because staging overrides it or does not get it.
func (s *stagedRun) bypassStaging() {
	tag := s.next(tagPart, s.random.IntN(2) == 0)
	if tip(s.staging).staging.shared[tagPart] != "" {
		s.commit(func(t *tree) { t.base[tagPart] = tag })
		return
	}
	s.commit(s.override(true, tagPart, tag))
}

// revert restores a value that staging has run, after staging has seen the present one.
func (s *stagedRun) revert() {
	s.pass(0.5)
	ran, _ := s.runs()
	part := s.random.IntN(3)
	s.set(part, parseTag(ran[s.random.IntN(len(ran))].tag).shared[part])
	s.pass(0.5)
}

// commit pushes an edit to staging's branch.
func (s *stagedRun) commit(edit func(*tree)) {
	next := tip(s.staging)
	edit(&next)
	if maps.Equal(s.files(next), s.files(tip(s.staging))) {
		return
	}

	s.main.Push("Change", s.files(next))
	s.record(next, edit)
}

// record adds the new tip of staging's branch to the model.
func (s *stagedRun) record(next tree, edit func(*tree)) {
	s.note("staging's branch gets %v", next)
	s.staging = append(s.staging, next)

	if s.layout == oneBranch {
		s.production = s.staging
		return
	}
	s.unpromoted = append(s.unpromoted, edit)
}

// changeOwn changes the value that one cluster has for itself.
func (s *stagedRun) changeOwn(production bool) {
	s.changes++
	own := fmt.Sprint(clusterName(production), s.changes)
	edit := func(t *tree) { t.overlay(production).own = own }
	if !production || s.layout == oneBranch {
		s.commit(edit)
		return
	}
	s.extend(edit)
	s.release.Push("Change production", s.files(tip(s.production)))
}

// extend applies an edit to the model of production's branch, and reports whether it changes a file.
func (s *stagedRun) extend(edit func(*tree)) bool {
	last := tip(s.production)
	next := last
	edit(&next)
	s.note("production's branch gets %v", next)
	s.production = append(s.production, next)
	return !maps.Equal(s.files(next), s.files(last))
}

// promote brings staging's commits to production. If it may choose, and branches are not merged, it leaves some out.
func (s *stagedRun) promote(choose bool) {
	if len(s.unpromoted) == 0 {
		return
	}
	for _, edit := range s.unpromoted {
		skip := s.layout != merged && choose && s.random.IntN(4) == 0
		if !skip && s.extend(edit) && s.layout != merged {
			s.release.Push("Copy a change", s.files(tip(s.production)))
		}
	}
	if s.layout == merged {
		s.release.Git("fetch", "origin")
		s.release.Git("merge", "--no-ff", "--no-edit", "origin/main")
		s.release.Git("push", "origin", "HEAD")

		// Production's branch never had the merged commits at its tip.
		n := len(s.production)
		s.production = slices.Delete(s.production, n-len(s.unpromoted), n-1)
	}
	s.unpromoted = nil
}

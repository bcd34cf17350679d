package addons_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/gitops/gittest"
)

// The ways in which a change reaches production.
const (
	oneBranch    = "one-branch"
	merged       = "merged"
	cherryPicked = "cherry-picked"
	separate     = "separate-repositories"
)

var layouts = []string{oneBranch, merged, cherryPicked, separate}

// content is what a cluster runs: a chart version, an inline value, a value from a file, and a value that each cluster
// has for itself. A release with a bad part is rolled back.
type content struct{ version, value, file, own string }

func (c content) shared() [3]string { return [3]string{c.version, c.value, c.file} }
func (c content) tag() string       { return strings.Join([]string{c.version, c.value, c.file, c.own}, "_") }
func (c content) bad() bool         { return strings.Contains(c.tag(), "bad") }

func (c content) with(part int, value string) content {
	*[]*string{&c.version, &c.value, &c.file, &c.own}[part] = value
	return c
}

func parseTag(tag string) content {
	parts := strings.Split(strings.TrimPrefix(tag, failTag+"-"), "_")
	return content{parts[0], parts[1], parts[2], parts[3]}
}

// clusterPair is a staging and a production cluster, real or simulated, with one add-on.
type clusterPair interface {
	// pass lets a fraction of the soak time pass. A poll of git takes at most half of it.
	pass(soaks float64)
	setWindow(open bool)
	setFrozen(production, frozen bool)
	// runs returns what the clusters' nodes saw.
	runs() (staging, production []tagRun)
}

// stagedRun is a random sequence of changes to one add-on. It checks the clusters only by what it committed and what they ran.
type stagedRun struct {
	*testing.T
	clusterPair

	name, layout, charts string
	soak                 time.Duration
	random               *rand.Rand
	// source has the fields of the definitions' git source.
	source string
	// main is read by staging. release is production's branch or repository, and equals main for oneBranch.
	main, release *gittest.Repo
	// staging and production have the content of each commit that the clusters' branches have had at their tips.
	staging, production []content
	// unpromoted has the commits that production's branch lacks.
	unpromoted []promotion
	changes    int
	log        []string
}

type promotion struct {
	commit, value string
	part          int
}

func newStagedRun(t *testing.T, name, charts string, seed uint64, soak time.Duration) *stagedRun {
	s := &stagedRun{T: t, name: name, charts: charts, soak: soak, layout: layouts[seed%uint64(len(layouts))]}
	s.random = rand.New(rand.NewPCG(51, seed))
	first := content{"1.0.0", "v0", "f0", "same"}
	s.staging, s.production = []content{first}, []content{first}
	files := s.files(first, false)
	maps.Copy(files, s.files(first, true))
	s.main = gittest.New(t, files)
	switch s.layout {
	case oneBranch:
		s.release = s.main
	case separate:
		s.release = gittest.New(t, files)
	default:
		s.release = gittest.Clone(t, s.main.Remote)
		s.release.Git("switch", "-c", "production")
		s.release.Git("push", "origin", "HEAD")
	}
	return s
}

// folder returns the folder of a cluster's definitions.
func (s *stagedRun) folder(production bool) string {
	if s.layout != oneBranch {
		return "addons"
	}
	return map[bool]string{false: "staging", true: "production"}[production]
}

// files returns a cluster's files. The lines that change are far enough apart for git to merge them.
func (s *stagedRun) files(c content, production bool) map[string]string {
	return map[string]string{
		"values/shared.yaml": "file: " + c.file + "\n",
		s.folder(production) + "/app.yaml": fmt.Sprintf(`name: %s
helm: {repo: %q, chart: parts, version: %s}
namespace: default
git: {%s}
valuesFiles: [values/shared.yaml]
values:
  value: %s
  padding: 1
  more: 1
  own: %s
test: true
remediation: {rollback: true, timeout: 5m}
`, s.name, s.charts, c.version, s.source, c.value, c.own),
	}
}

func tip[T any](line []T) T { return line[len(line)-1] }

// play runs the given number of random steps, and then leaves the clusters free to converge.
func (s *stagedRun) play(steps int) {
	closed := false
	for range steps {
		parts := tip(s.staging).shared()
		broken := slices.IndexFunc(parts[:], func(part string) bool { return strings.Contains(part, "bad") })
		switch n := s.random.IntN(16); {
		case n < 5 && broken >= 0:
			s.change(broken, false)
		case n < 7:
			s.change(s.random.IntN(3), s.random.IntN(3) == 0)
		case n == 7:
			s.revert()
		case n == 8:
			s.changeOwn()
		case n < 12:
			closed = !closed || n > 9
			s.note("window closed: %t", closed)
			s.setWindow(!closed)
		case n == 12:
			production := s.random.IntN(2) == 0
			s.note("freeze production: %t", production)
			s.setFrozen(production, true)
			s.change(s.random.IntN(3), false)
			s.wait()
			s.setFrozen(production, false)
		}
		if s.random.IntN(3) > 0 {
			s.promote()
		}
		s.wait()
	}
	s.promote()
	s.setWindow(true)
}

// wait lets the next step fall into the same poll, into the soak, or after it.
func (s *stagedRun) wait() {
	soaks := []float64{0, 0, 0.2, 0.5, 1.8, 1.8}[s.random.IntN(6)]
	s.note("wait %.1f soaks", soaks)
	s.pass(soaks)
}

func (s *stagedRun) note(format string, args ...any) {
	s.log = append(s.log, fmt.Sprintf(format, args...))
}

func (s *stagedRun) change(part int, bad bool) {
	s.changes++
	value := fmt.Sprintf([]string{"1.0.%d", "v%d", "f%d"}[part], s.changes)
	if bad {
		value += "-bad"
	}
	s.commit(part, value)
}

// revert restores an earlier value, after staging has seen the present one.
func (s *stagedRun) revert() {
	s.pass(0.5)
	part := s.random.IntN(3)
	s.commit(part, s.staging[s.random.IntN(len(s.staging))].shared()[part])
	s.pass(0.5)
}

func (s *stagedRun) commit(part int, value string) {
	next := tip(s.staging).with(part, value)
	if next == tip(s.staging) {
		return
	}
	s.note("staging gets %s", next.tag())
	s.staging = append(s.staging, next)
	files := s.files(next, false)
	if s.layout == oneBranch {
		s.production = append(s.production, tip(s.production).with(part, value))
		maps.Copy(files, s.files(tip(s.production), true))
		s.main.Push("Change", files)
		return
	}
	s.unpromoted = append(s.unpromoted, promotion{s.main.Push("Change", files), value, part})
}

// changeOwn changes the value that one cluster has for itself. A merge would carry staging's to production.
func (s *stagedRun) changeOwn() {
	s.changes++
	if s.layout != merged && s.random.IntN(2) == 0 {
		s.staging = append(s.staging, tip(s.staging).with(3, fmt.Sprint("staging", s.changes)))
		s.note("staging gets %s", tip(s.staging).tag())
		s.main.Push("Change staging", s.files(tip(s.staging), false))
		return
	}
	s.extend(tip(s.production).with(3, fmt.Sprint("production", s.changes)))
	s.release.Push("Change production", s.files(tip(s.production), true))
}

func (s *stagedRun) extend(c content) {
	s.note("production gets %s", c.tag())
	s.production = append(s.production, c)
}

// promote brings staging's commits to production. Unless branches are merged, it leaves some out.
func (s *stagedRun) promote() {
	if len(s.unpromoted) == 0 {
		return
	}
	s.release.Git("fetch", "origin")
	for _, p := range s.unpromoted {
		next := tip(s.production).with(p.part, p.value)
		switch {
		case s.layout == merged:
			s.extend(next)
		case next == tip(s.production) || s.random.IntN(4) == 0:
		case s.layout == cherryPicked:
			s.extend(next)
			s.release.Git("cherry-pick", "-X", "theirs", p.commit)
		default:
			s.extend(next)
			s.release.Push("Copy a change", s.files(next, true))
		}
	}
	if s.layout == merged {
		s.release.Git("merge", "--no-ff", "--no-edit", "origin/main")
		// Without production's own value, the merged commits are nothing that production could run.
		if n := len(s.production); tip(s.production).own != "same" {
			s.production = slices.Delete(s.production, n-len(s.unpromoted), n-1)
		}
	}
	s.release.Git("push", "origin", "HEAD")
	s.unpromoted = nil
}

// soaked reports whether staging ran, healthy and for at least soak before the given time, content that is accepts.
func soaked(staged []tagRun, soak time.Duration, before time.Time, accepts func(content) bool) bool {
	return slices.ContainsFunc(staged, func(r tagRun) bool {
		c := parseTag(r.tag)
		return r.healthy && !c.bad() && accepts(c) && min(r.to.Sub(r.from), before.Sub(r.from)) >= soak
	})
}

// fault returns what production has done wrong so far, or "". behind is true if it has only not finished.
func (s *stagedRun) fault() (fault string, behind bool) {
	staged, ran := s.runs()
	at := 0
	for _, r := range ran {
		c := parseTag(r.tag)
		for part, value := range c.shared() {
			if !soaked(staged, s.soak, r.from, func(theirs content) bool { return theirs.shared()[part] == value }) {
				return fmt.Sprintf("production ran %s before %s had soaked", r, value), false
			}
		}
		ahead := slices.Index(s.production[at:], c)
		if ahead < 0 {
			return fmt.Sprintf("production ran %s, which is not in its branch after %s", r, s.production[at].tag()), false
		}
		at += ahead
	}
	for i, c := range slices.Backward(s.production) {
		// An earlier commit is worth taking for its shared parts, but not for an own value that was since replaced.
		if c == s.production[at] || i < len(s.production)-1 && c.shared() == s.production[at].shared() {
			break
		}
		if soaked(staged, s.soak*3/2, tip(staged).to, func(theirs content) bool { return theirs.shared() == c.shared() }) {
			return fmt.Sprintf("production ends on %s, but the later %s has soaked", s.production[at].tag(), c.tag()), true
		}
	}
	return "", false
}

func (s *stagedRun) check() {
	s.Helper()
	staged, ran := s.runs()
	if fault, _ := s.fault(); fault != "" || len(ran) == 0 {
		s.Errorf("%s: %s\n%s\nstaging ran %v\nproduction ran %v", s.layout, fault, strings.Join(s.log, "\n"), staged, ran)
	}
}

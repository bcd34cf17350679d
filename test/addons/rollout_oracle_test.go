//go:build verify

package addons_test

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file judges a sequence. It knows nothing of digests or statuses, and nothing of how git spells a value.

// unsafe returns what production ran although it should have waited, or "". It looks only at the clusters' Deployments.
func (s *stagedRun) unsafe() string {
	staged, ran := s.runs()
	for i, r := range ran {
		for part, value := range parseTag(r.tag).shared {
			has := func(other tagRun) bool { return parseTag(other.tag).shared[part] == value }
			// Only production may have a value. An image or a chart can always be tried in staging.
			own := !slices.ContainsFunc(staged, has) && (part == valuePart || part == versionPart && s.charts == "")
			if own || slices.ContainsFunc(ran[:i], has) {
				continue
			}
			last := lastSoaked(staged, s.soak, r.from, has)
			if last < 0 {
				return fmt.Sprintf("production ran %s before %s had soaked", r, value)
			}
			if back := takenBack(staged, part, value, last); back != nil && r.from.Sub(back.from) > s.soak/2 {
				return fmt.Sprintf("production ran %s after staging had gone back to %s", r, back)
			}
		}
	}
	return ""
}

// lastSoaked returns the index of the last selected run that was healthy for the soak before a time, or -1.
func lastSoaked(staged []tagRun, soak time.Duration, before time.Time, selected func(tagRun) bool) int {
	for i, r := range slices.Backward(staged) {
		if selected(r) && r.healthy && !parseTag(r.tag).bad() && min(r.to.Sub(r.from), before.Sub(r.from)) >= soak {
			return i
		}
	}
	return -1
}

// takenBack returns the first run after staged[at] that returns a part to what it was before it had the value, or nil.
func takenBack(staged []tagRun, part int, value string, at int) *tagRun {
	var values []string
	for _, r := range staged {
		values = append(values, parseTag(r.tag).shared[part])
	}
	earlier := values[:slices.Index(values, value)]
	for i := at + 1; i < len(staged); i++ {
		if slices.Contains(earlier, values[i]) {
			return &staged[i]
		}
	}
	return nil
}

// behind returns the soaked commit that production has not applied, or "". It also finds a step back in git.
func (s *stagedRun) behind() string {
	staged, ran := s.runs()
	var commits []content
	for _, t := range s.production {
		commits = append(commits, t.content(true))
	}
	at := 0
	for i, r := range ran {
		if i > 0 && parseTag(ran[i-1].tag).bad() && s.charts != "" {
			continue // production's own rollback
		}
		ahead := slices.Index(commits[at:], parseTag(r.tag))
		if ahead < 0 {
			return fmt.Sprintf("production ran %s, which is not in its branch after %s", r, commits[at].tag())
		}
		at += ahead
	}
	for i, c := range slices.Backward(commits) {
		// An earlier commit is worth taking for its shared parts, but not for an own value that was since replaced.
		if c == commits[at] || i < len(commits)-1 && c.shared == commits[at].shared {
			break
		}
		last := lastSoaked(staged, s.soak*3/2, tip(staged).to, func(r tagRun) bool { return parseTag(r.tag).shared == c.shared })

		// Nothing tells a tip that no cluster has polled from a commit inside a push.
		known := s.read[c] || i == len(commits)-1
		if last >= 0 && known && !s.withdrawn(c, commits[at], staged, last) {
			return fmt.Sprintf("production ends on %s, but the later %s has soaked", commits[at].tag(), c.tag())
		}
	}
	return ""
}

// withdrawn reports whether staging, or a branch, took a part of c back after the given run.
func (s *stagedRun) withdrawn(c, running content, staged []tagRun, at int) bool {
	var commits []tagRun
	for _, t := range s.staging {
		commits = append(commits, tagRun{tag: t.content(false).tag()})
	}
	for part, value := range c.shared {
		first := slices.IndexFunc(commits, func(r tagRun) bool { return parseTag(r.tag).shared[part] == value })
		if newest := tip(s.production); value != running.shared[part] && newest.content(true).shared[part] == running.shared[part] {
			return true
		}
		if takenBack(staged, part, value, at) != nil || takenBack(commits, part, value, first) != nil {
			return true
		}
	}
	return false
}

// check fails the test for each fault that is not "".
func (s *stagedRun) check(faults ...string) {
	s.Helper()
	staged, ran := s.runs()
	if fault := strings.Join(faults, ""); fault != "" || len(ran) == 0 {
		s.Fatalf("%s, chart=%t: %s\n%s\nstaging ran %v\nproduction ran %v", s.layout, s.charts != "", fault, strings.Join(s.log, "\n"), staged, ran)
	}
}

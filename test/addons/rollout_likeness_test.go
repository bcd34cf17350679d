//go:build verify

package addons_test

import (
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// likenessCase is a history in which staging has a value both in a release that fails and in one that soaks.
type likenessCase struct {
	// commits has the edits of each commit, as FILE.NAME=VALUE. An empty value removes the setting.
	commits []string
	// fatal, if it is set, is a combination of settings that fails. Production would get it, and so must ask.
	fatal knobs
	// slow lets the first commit be healthy despite that.
	slow bool
}

var likenessCases = map[string]likenessCase{
	"a bad repeated line is reverted": {
		commits: []string{"common.workers=v1", "common.ldap=true", "staging.own=v2", "common.ldap=false"},
	},
	"a bad order is reverted": {
		commits: []string{"common.workers=v1", "common.denyFirst=true", "staging.own=v2", "common.denyFirst="},
	},
	"a bad joined value is reverted": {
		commits: []string{"common.workers=v1", "common.scheme=bad", "staging.own=v2", "common.scheme="},
	},
	"staging tries an order in vain before a revert": {
		commits: []string{"common.workers=v1 common.ldap=true", "staging.quietFirst=true", "common.ldap="},
	},
	"staging changes an order beside a revert": {
		commits: []string{"common.workers=v1 common.ldap=true", "staging.quietFirst=true common.ldap="},
	},
	"a workaround in a repeated line": {
		commits: []string{"common.workers=v1", "staging.smtp=true"},
		fatal:   knobs{"workers": "v1", "smtp": "false"},
	},
	"a workaround in an order": {
		commits: []string{"common.workers=v1", "staging.quietFirst=true"},
		fatal:   knobs{"workers": "v1", "quietFirst": "false"},
	},
	"a workaround in a joined value": {
		commits: []string{"common.workers=v1", "staging.port=v2"},
		fatal:   knobs{"workers": "v1", "port": "v0"},
	},
	"a workaround beside a revert": {
		commits: []string{"common.tag=v1", "common.smtp=true", "staging.own=v2 common.smtp=false"},
		fatal:   knobs{"tag": "v1", "own": "same"},
		slow:    true,
	},
	"a workaround before a revert": {
		commits: []string{"common.workers=v1", "common.smtp=true", "staging.own=v2", "common.smtp=false"},
		fatal:   knobs{"workers": "v1", "own": "same"},
		slow:    true,
	},
	"a workaround before the harmless half of a commit is reverted": {
		commits: []string{"common.port=v1 common.smtp=true", "staging.own=v2", "common.smtp=false"},
		fatal:   knobs{"port": "v1", "own": "same"},
	},
	"a workaround before an older one is removed": {
		commits: []string{"common.ldap=true", "common.ldap= staging.quietFirst=true", "common.tag=v1", "staging.own=v2", "staging.quietFirst="},
		fatal:   knobs{"tag": "v1", "own": "same"},
	},
}

// With this seed, the clusters share a branch, their texts and lists differ, and staging has no remediation.
func TestAWorkaroundInStagingAsks(t *testing.T) {
	t.Parallel()
	playLikeness(t, 230)
}

func playLikeness(t *testing.T, seed uint64) {
	t.Helper()

	for name, c := range likenessCases {
		t.Run(name, func(t *testing.T) { c.run(newSettingsRun(t, seed, &tally{})) })
	}
}

func (c likenessCase) run(s *settingsRun) {
	if c.fatal != nil {
		s.pair.production.approves = nil
	}

	for i, edits := range c.commits {
		if c.fatal != nil && (i > 0 || !c.slow) {
			s.pair.staging.describe = c.describe
		}

		s.push(s.values.edited(edits))
		s.pass(0.5)
	}

	s.pass(2)

	production := s.pair.production
	got := tip(production.ran).tag
	hold := production.status.Hold

	if want := s.values.effective("production").String(); c.fatal == nil && got != want {
		s.Errorf("production runs %s, want %s: %s", got, want, hold.Message)
	}

	if c.fatal != nil && (len(production.ran) != 1 || hold.Cause != string(addons.HoldStalled)) {
		s.Errorf("production runs %s with the hold %+v, want its first release and a question", got, hold)
	}
}

// describe is settingsOf, except that the fatal combination fails too.
func (c likenessCase) describe(set manifest.Set) (text string, healthy bool) {
	text, healthy = settingsOf(set)

	for name, value := range c.fatal {
		if parseSettings(text)[name] != value {
			return text, healthy
		}
	}

	return text, false
}

// edited returns the files after one of a likenessCase's commits.
func (f valuesFiles) edited(edits string) valuesFiles {
	next := f.clone()

	for edit := range strings.FieldsSeq(edits) {
		file, setting, _ := strings.Cut(edit, ".")
		name, value, _ := strings.Cut(setting, "=")

		next[file][name] = value
		if value == "" {
			delete(next[file], name)
		}
	}

	return next
}

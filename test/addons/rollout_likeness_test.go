package addons_test

import (
	"testing"

	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// These tests are about which of staging's releases decides, when a value was in one that failed and one that soaked.

// forEachSetting runs a test for each name, with texts and lists that are the same in both clusters and that differ.
func forEachSetting(t *testing.T, names []string, test func(s *settingsRun, name string)) {
	t.Helper()

	// Both seeds give the clusters one branch, and staging no remediation.
	for texts, seed := range map[string]uint64{"same texts": 257, "different texts": 230} {
		for _, name := range names {
			t.Run(texts+"/"+name, func(t *testing.T) { test(newSettingsRun(t, seed, &tally{}), name) })
		}
	}
}

// The settings are a repeated line, an order, and a value that is joined with each cluster's own.
func TestARevertedFailureDoesNotHoldAnEarlierChange(t *testing.T) {
	t.Parallel()

	forEachSetting(t, []string{"ldap", "denyFirst", "scheme"}, func(s *settingsRun, name string) {
		s.editAndWait("common", "workers", "v1")
		s.editAndWait("common", name, s.draw(name, true))
		s.editAndWait("staging", "own", "v2")
		s.editAndWait("common", name, defaultSettings()[name])
		s.pass(2)

		if got, want := tip(s.pair.production.ran).tag, s.values.effective("production").String(); got != want {
			s.Errorf("production runs %s, want %s: %s", got, want, s.pair.production.status.Hold.Message)
		}
	})
}

func TestAWorkaroundInsideATextOrListHoldsTheChange(t *testing.T) {
	t.Parallel()

	forEachSetting(t, goodSwitches, func(s *settingsRun, name string) {
		s.failsIf(func(k knobs) bool { return k["workers"] == "v1" && k[name] == "false" })
		s.editAndWait("common", "workers", "v1")
		s.editAndWait("staging", name, "true")
		s.pass(2)

		s.wantRejected()
	})
}

// The revert may not be what cured staging. Here the first change needs the new setting, and was slow to fail without it.
func TestAWorkaroundBesideARevertHoldsTheChange(t *testing.T) {
	t.Parallel()

	forEachSetting(t, []string{"tag", "workers"}, func(s *settingsRun, name string) {
		s.editAndWait("common", name, "v1")
		s.failsIf(func(k knobs) bool { return k[name] == "v1" && k["own"] == "same" })
		s.editAndWait("common", "smtp", "true")
		s.edit("common", "smtp", "false")
		s.editAndWait("staging", "own", "v2")
		s.pass(2)

		s.wantRejected()
	})
}

// editAndWait commits a value, and waits until staging has applied it but not soaked it.
func (s *settingsRun) editAndWait(file, name, value string) {
	s.edit(file, name, value)
	s.pass(0.5)
}

// failsIf decides which of staging's releases fail from now on.
func (s *settingsRun) failsIf(fails func(knobs) bool) {
	s.pair.staging.describe = func(set manifest.Set) (string, bool) {
		text, _ := settingsOf(set)

		return text, !fails(parseSettings(text))
	}
}

func (s *settingsRun) wantRejected() {
	s.Helper()

	if c := s.pair.production; len(c.ran) != 1 || c.status.Hold.Cause != string(addons.HoldRejected) {
		s.Errorf("production runs %s with the hold %+v, want its first release and the cause Rejected", tip(c.ran).tag, c.status.Hold)
	}
}

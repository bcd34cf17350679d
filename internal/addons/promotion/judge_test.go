package promotion

import (
	"context"
	"errors"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

var noon = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

// line is a repository whose commits are letters in order. Like the real one, it finds only recent ancestors.
type line struct{}

func (line) Shares(_ context.Context, theirs GitSync, _ string) (bool, error) {
	return theirs.Repo == "shared", nil
}

func (line) IsAncestor(_ context.Context, ancestor, commit string) (bool, error) {
	return ancestor <= commit && commit[0]-ancestor[0] < 8, nil
}

func (line) HasClusters(context.Context, Change) (bool, error) { return false, nil }

func (line) Timeline(context.Context, Change, []Placement, int) (*Timeline, error) {
	return nil, errors.ErrUnsupported
}

func (line) SharesSource(*addons.AddonSpec) bool { return true }

func (line) CoversSource(_ context.Context, _ *addons.AddonSpec, commit string) (bool, error) {
	return commit == "new", nil
}

func (line) Tip(_ context.Context, theirs GitSync) (string, error) {
	if theirs.Repo != "shared" {
		return "", nil
	}
	return "q", nil
}

func (line) SourcesCurrent(_ context.Context, _ *addons.AddonSpec, commit string) (bool, error) {
	return commit == "new", nil
}

// running is a release that has been healthy for the given minutes. commits is its range, such as "mo".
func running(revision, commits string, minutes time.Duration) Run {
	return Run{
		Provenance: addons.Provenance{FirstCommit: commits[:1], LastCommit: commits[1:]},
		Revision:   revision, HealthySince: noon.Add(-minutes * time.Minute), Current: true,
	}
}

func replacedRun(revision, commits string, minutes int64) Run {
	return Run{Provenance: addons.Provenance{FirstCommit: commits[:1], LastCommit: commits[1:], HealthySeconds: 60 * minutes}, Revision: revision}
}

func reportOf(repo string, runs ...Run) Report {
	return Report{
		Time: noon, GitSyncs: []GitSync{{Name: "main", Repo: repo, Commit: "o"}},
		Addons: []Addon{{Name: "shop", GitSync: "main", Runs: runs}},
	}
}

func TestVerdictWithoutDigests(t *testing.T) {
	const notRun = "staging has not run commit m yet"
	undefined := func(g ...GitSync) Report { return Report{Time: noon, GitSyncs: g} }
	for name, c := range map[string]struct {
		report Report
		want   string
	}{
		"soaked":                      {reportOf("shared", running("shop-2", "mo", 60)), ""},
		"soaking":                     {reportOf("shared", running("shop-2", "mo", 59)), "commit m is soaking in staging until 2026-01-05T12:01:00Z"},
		"an earlier commit":           {reportOf("shared", running("shop-2", "kl", 600)), notRun},
		"a commit that is unread":     {reportOf("shared", running("shop-2", "pq", 600)), notRun},
		"a later commit, same change": {reportOf("shared", running("shop-2", "nq", 60)), ""},
		"only production changed":     {reportOf("shared", running("shop-2", "ao", 600)), ""},
		"a half-recorded sync":        {reportOf("shared", running("shop-2", "po", 600)), notRun},
		"another version":             {reportOf("shared", running("shop-1", "mo", 600)), "staging has not run shop-2 yet"},
		"a version left behind":       {reportOf("shared", replacedRun("shop-2", "ab", 60), running("shop-3", "co", 60)), ""},
		"replaced too soon":           {reportOf("shared", replacedRun("shop-2", "mm", 59), running("shop-3", "no", 60)), "staging replaced shop-2 before the end of its soak"},
		"replaced after the soak":     {reportOf("shared", replacedRun("shop-2", "mn", 60), running("shop-3", "pp", 1)), ""},
		"not healthy":                 {reportOf("shared"), "staging has not run shop-2 yet"},
		"another repository":          {reportOf("other", running("shop-2", "aa", 60)), "note: staging does not read this commit, so only the chart version was compared"},

		"undefined":          {undefined(GitSync{Repo: "shared", Commit: "n"}), "note: staging does not define shop"},
		"undefined, behind":  {undefined(GitSync{Repo: "shared", Commit: "l"}), "staging may define shop: it has not synced commit m yet"},
		"undefined, ahead":   {undefined(GitSync{Repo: "shared", Commit: "p"}), "staging may define shop: it has not synced commit m yet"},
		"undefined, invalid": {undefined(GitSync{Name: "g", Commit: "o", Skipped: []string{"shop"}}), "staging may define shop: its GitSync g skipped an invalid definition"},
		"undefined, failing": {undefined(GitSync{Name: "g", Commit: "o", Failing: true}), "staging may define shop: its GitSync g has not synced"},
		"an empty cluster":   {undefined(), "staging may define shop: it has no GitSync yet"},
	} {
		v, err := Judge{Cluster: "staging", Report: c.report, Soak: time.Hour, Git: line{}}.Verdict(t.Context(), Change{Addon: "shop", Chart: "shop-2", FirstCommit: "m", LastCommit: "o"})
		check(t, err)
		got := v.Waits
		if got == "" && v.Note != "" {
			got = "note: " + v.Note
		}
		if got != c.want {
			t.Errorf("%s: verdict %q, want %q", name, got, c.want)
		}
	}
}

func TestAPushToAFollowedBranchWaitsAlthoughTheDefinitionIsUnchanged(t *testing.T) {
	for staged, want := range map[string]string{"old": "staging has not run source commit new yet", "new": ""} {
		run := running("", "ko", 600)
		run.SourceCommit = staged
		report := reportOf("shared", run)
		report.Addons[0].Files = &addons.AddonSpec{}
		v, err := Judge{Cluster: "staging", Report: report, Soak: time.Hour, Git: line{}}.Verdict(t.Context(), Change{Addon: "shop", FirstCommit: "m", LastCommit: "o", SourceCommit: "new"})
		if v.Waits != want || err != nil {
			t.Errorf("with staging at %s, the verdict is %q (%v), want %q", staged, v.Waits, err, want)
		}
	}
}

func TestPinResolvesARangeToWhatEveryClusterRan(t *testing.T) {
	versions, isRange := RangeOf(&addons.HelmSource{Chart: "charts/shop", Version: "^1.0"})
	if _, exact := RangeOf(&addons.HelmSource{Version: "v1.2.3+build"}); !isRange || exact {
		t.Fatalf("RangeOf reports %t for a range and %t for a version", isRange, exact)
	}
	on := func(runs ...Run) Report { return reportOf("shared", runs...) }
	for name, c := range map[string]struct {
		running string
		reports []Report
		want    string
	}{
		"first install":       {"", []Report{on(running("shop-1.2.0", "aa", 1))}, "1.2.0"},
		"soaked before newer": {"shop-1.1.0", []Report{on(replacedRun("shop-1.2.0", "aa", 60), running("shop-1.3.0", "aa", 1))}, "1.2.0"},
		"then the newer":      {"shop-1.2.0", []Report{on(replacedRun("shop-1.2.0", "aa", 60), running("shop-1.3.0", "aa", 1))}, "1.3.0"},
		"no downgrade":        {"shop-1.3.0", []Report{on(running("shop-1.2.0", "aa", 60))}, "1.3.0"},
		"out of range":        {"shop-1.1.0", []Report{on(running("shop-2.0.0", "aa", 60))}, "1.1.0"},
		"the slowest cluster": {"", []Report{on(running("shop-v1.10.0", "aa", 60)), on(running("shop-v1.9.0", "aa", 60))}, "v1.9.0"},
		"not run yet":         {"shop-0.9.0", []Report{on()}, ""},
		"undefined":           {"shop-1.1.0", []Report{{}}, ""},
	} {
		if got := versions.Pin("shop", c.running, time.Hour, c.reports); got != c.want {
			t.Errorf("%s: pinned %q, want %q", name, got, c.want)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

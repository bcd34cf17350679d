package promotion

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// inputsOf parses a text such as "tag=1 chart=2".
func inputsOf(text string) Inputs {
	inputs := Inputs{}
	for field := range strings.FieldsSeq(text) {
		name, _, _ := strings.Cut(field, "=")
		name = strings.Replace(name, "chart", ChartInput+"shop", 1)
		inputs[Digest(crc32.ChecksumIEEE([]byte(name)))<<32|Digest(crc32.ChecksumIEEE([]byte(field)))] = name
	}
	return inputs
}

// stagingWith returns a report at commit o from versions such as "soaked: tag=1", of which the first is a day old.
func stagingWith(versions ...string) Report {
	content := &ContentReport{Current: true}
	for _, text := range versions {
		fate, inputs, _ := strings.Cut(text, ":")
		Append(&content.ContentHistory, sets.KeySet(inputsOf(inputs)), noon.Add(-24*time.Hour))
		r := &content.Records[len(content.Records)-1]
		r.Attempted, r.Hash = fate != "skipped", text
		r.HealthySeconds = map[string]int64{"soaked": 3600, "replaced": 3599}[fate]
		if minutes, ok := map[string]time.Duration{"running": 60, "soaking": 59}[fate]; ok {
			content.HealthyHash, content.HealthySince = text, noon.Add(-minutes*time.Minute)
		}
	}
	r := reportOf("shared")
	r.Addons[0].Content = content

	if strings.HasPrefix(versions[len(versions)-1], "degraded") {
		r.Addons[0].Phase = addons.PhaseSynced
		r.Addons[0].Health = addons.HealthDegraded
	}

	return r
}

func verdictOf(t *testing.T, r Report, running, proposed string, edit func(*Change)) string {
	t.Helper()
	c := Change{Addon: "shop", Chart: "shop-2", FirstCommit: "m", LastCommit: "o", Inputs: inputsOf(proposed), Running: sets.KeySet(inputsOf(running)), Now: noon}
	if edit != nil {
		edit(&c)
	}
	v, err := Judge{Cluster: "staging", Report: r, Soak: time.Hour, Git: line{}}.Verdict(t.Context(), c)
	check(t, err)
	if v.Waits == "" {
		return strings.TrimPrefix(v.Note, "not tested in staging, because only this cluster has it")
	}
	return v.Waits
}

func TestVerdictByContent(t *testing.T) {
	const (
		yesterday = "at 2026-01-04T12:00:00Z"
		failed    = "commit m (tag) failed in staging, or was rolled back there"
		unsettled = "staging has not accepted commit m (tag)"
		soaks     = "commit m is soaking in staging until 2026-01-05T12:01:00Z"
	)
	for name, c := range map[string]struct{ staging, running, proposed, want string }{
		"soaked":                     {"soaked: tag=1, running: tag=2", "tag=1", "tag=2", ""},
		"soaking":                    {"soaked: tag=1, soaking: tag=2", "tag=1", "tag=2", soaks},
		"being tried":                {"soaked: tag=1, failed: tag=2", "tag=1", "tag=2", unsettled},
		"rejected again":             {"soaked: tag=1, failed: tag=2, soaked: tag=1, degraded: tag=2", "tag=1", "tag=2", unsettled + ", and is not healthy"},
		"rejected earlier":           {"soaked: tag=1, failed: tag=2, running: tag=3", "tag=1", "tag=2", failed},
		"replaced too soon":          {"replaced: tag=2, running: tag=3", "tag=1", "tag=2", "waiting for approval: staging replaced commit m (tag) before the end of its soak: it got the value " + yesterday + ", and another " + yesterday},
		"soaked before a bad change": {"soaked: tag=2, failed: tag=3", "tag=1", "tag=2", ""},
		"a revert":                   {"soaked: tag=1, soaked: tag=2, soaking: tag=1", "tag=2", "tag=1", ""},
		"a first install":            {"running: tag=1 size=s", "", "tag=1 size=p", ": size"},

		"rejected, with own values":      {"soaked: tag=1 size=s, failed: tag=2 size=s", "tag=1 size=p", "tag=2 size=p", unsettled},
		"only production's":              {"soaked: tag=1, failed: tag=2", "tag=1 size=p", "tag=1 size=q", ": size"},
		"a hotfix":                       {"soaked: tag=1, failed: tag=2", "tag=1", "tag=9", ": tag"},
		"own beside shared":              {"soaked: tag=1, soaking: tag=2", "tag=1 size=p", "tag=2 size=q", soaks},
		"staging's own change fails":     {"soaked: tag=2 size=s, failed: tag=2 size=t", "tag=1 size=p", "tag=2 size=p", ""},
		"staging's own change follows":   {"replaced: tag=2, running: tag=2 debug=1", "tag=1", "tag=2", ""},
		"picked without its fix":         {"soaked: tag=1, failed: tag=2, running: tag=2 fix=1", "tag=1", "tag=2", failed},
		"picked with its fix":            {"soaked: tag=1, failed: tag=2, running: tag=2 fix=1", "tag=1", "tag=2 fix=1", ""},
		"a bad mix of soaked values":     {"soaked: a=1 tag=1, soaked: a=2 tag=2, failed: a=1 tag=2", "a=1 tag=1", "a=1 tag=2", unsettled},
		"a rejected removal":             {"soaked: tag=1 a=1, failed: tag=1", "tag=1 a=1", "tag=1", "staging has not accepted commit m (a removal)"},
		"a rejected removal from a list": {"soaked: a=1 a=s, failed: a=s", "a=1 a=p", "a=p", "staging has not accepted commit m (a removal)"},
		"the removal of an own value":    {"soaked: tag=1, failed: tag=2", "tag=1 a=1", "tag=1", ": a removal"},
		"a chart version left behind":    {"soaked: chart=2, running: chart=3", "chart=1", "chart=2", ""},
		"a chart version that never ran": {"running: chart=1", "chart=1", "chart=2", "waiting for approval: staging has not run shop-2 yet"},
		"many own values":                {"running: tag=1", "tag=1", "tag=1 a=1 b=1 c=1 d=1 e=1", ": a, b, c, and 2 more"},
	} {
		if got := verdictOf(t, stagingWith(strings.Split(c.staging, ", ")...), c.running, c.proposed, nil); got != c.want {
			t.Errorf("%s: verdict %q, want %q", name, got, c.want)
		}
	}
}

func TestWithClustersARemovalIsNotHeldForAnotherValue(t *testing.T) {
	c := Change{Inputs: inputsOf("tag=1"), Running: sets.KeySet(inputsOf("tag=1 a=1"))}

	for versions, want := range map[string]standing{
		"soaked: a=1, failed: a=2, running: a=1":             untested,
		"soaked: a=1, soaked: a=2, running: a=1":             untested,
		"soaked: a=1 a=s, failed: a=s, running: a=1 a=s b=1": rejected,
	} {
		j := Judge{Report: stagingWith(strings.Split(versions, ", ")...), Soak: time.Hour}
		if got := newSourceEvidence(j, &j.Report.Addons[0], c, []counterpart{}).findings[0].standing; got != want {
			t.Errorf("%s: standing %v, want %v", versions, got, want)
		}
	}
}

func TestAChangeIsThisClustersOwnOnlyIfStagingWouldKnowIt(t *testing.T) {
	const unread, own = "staging may not have read commit m yet", ": tag"
	seenFor := func(c *Change, age time.Duration) {
		c.Seen = []Version{{addons.ContentRecord{At: metav1.NewTime(noon.Add(-age))}, sets.KeySet(c.Inputs)}}
	}
	for name, c := range map[string]struct {
		edit func(*Report, *GitSync, *Change)
		want string
	}{
		"behind":                {func(_ *Report, g *GitSync, _ *Change) { g.Commit = "l" }, unread},
		"ahead":                 {func(_ *Report, g *GitSync, _ *Change) { g.Commit = "p" }, unread},
		"an invalid definition": {func(_ *Report, g *GitSync, _ *Change) { g.Skipped = []string{"shop"} }, "staging skips its invalid definition of shop"},
		"not reconciled":        {func(r *Report, _ *GitSync, _ *Change) { r.Addons[0].Content.Current = false }, unread},
		"behind on its branch":  {func(_ *Report, g *GitSync, _ *Change) { g.Branch = "dev" }, unread},
		"at its branch's tip":   {func(_ *Report, g *GitSync, _ *Change) { g.Branch, g.Commit = "dev", "q" }, own},
		"behind on its source": {func(r *Report, _ *GitSync, c *Change) {
			r.Addons[0].Files, c.SourceCommit, c.Pinned = &addons.AddonSpec{}, "new", true
		}, unread},
		"another repository": {func(_ *Report, g *GitSync, c *Change) {
			g.Repo, g.IntervalSeconds = "other", 180
			seenFor(c, 3*time.Minute)
		}, unread},
		"after its poll": {func(_ *Report, g *GitSync, c *Change) {
			g.Repo, g.IntervalSeconds = "other", 180
			seenFor(c, 4*time.Minute)
		}, own},
		"within its records":     {func(r *Report, _ *GitSync, c *Change) { r.Addons[0].Content.Partial = true; seenFor(c, 23*time.Hour) }, own},
		"older than its records": {func(r *Report, _ *GitSync, c *Change) { r.Addons[0].Content.Partial = true; seenFor(c, 25*time.Hour) }, "waiting for approval: staging may have rejected commit m (tag), which is older than its records"},
		"replaced by a later commit": {
			func(_ *Report, _ *GitSync, c *Change) { c.Newer = []Content{sets.KeySet(inputsOf("tag=1"))} }, "staging skipped commit m",
		},
	} {
		r := stagingWith("running: tag=1")
		if got := verdictOf(t, r, "tag=1", "tag=2", func(change *Change) { c.edit(&r, &r.GitSyncs[0], change) }); got != c.want {
			t.Errorf("%s: verdict %q, want %q", name, got, c.want)
		}
	}
}

func TestContentThatSoakedGoesAheadWhileStagingCannotSync(t *testing.T) {
	r := stagingWith("soaked: tag=1", "running: tag=2")
	r.GitSyncs[0].Failing = true
	if got := verdictOf(t, r, "tag=1", "tag=2", nil); got != "" {
		t.Errorf("verdict %q, want none", got)
	}
}

func TestARejectedValueWaitsAfterItsRecordIsDropped(t *testing.T) {
	versions := []string{"soaked: tag=1", "failed: tag=2"}
	for i := range 60 {
		versions = append(versions, fmt.Sprint("soaked: tag=later", i))
	}
	r := stagingWith(versions...)
	(&addons.AddonStatus{Content: &r.Addons[0].Content.ContentHistory}).Fit()
	for proposed, want := range map[string]string{"tag=2": "staging may have rejected commit m (tag), which is older than its records", "tag=9": ": tag"} {
		if got := verdictOf(t, r, "tag=1", proposed, nil); got != want {
			t.Errorf("%s: verdict %q, want %q", proposed, got, want)
		}
	}
}

func TestTrimmingAHistoryLeavesItsNewestVersions(t *testing.T) {
	s := addons.AddonStatus{Content: &addons.ContentHistory{}}
	var all []Content
	for i := range 60 {
		all = append(all, sets.New(Digest(i), 1000))
		Append(s.Content, all[i], noon)
		s.Fit()
	}
	versions := Versions(s.Content)
	if len(versions) != 50 || !s.Content.Partial {
		t.Fatalf("there are %d versions and partial is %t, want 50 and true", len(versions), s.Content.Partial)
	}
	for i, v := range versions {
		if !v.Content.Equal(all[10+i]) {
			t.Errorf("version %d is %v, want %v", i, v.Content, all[10+i])
		}
	}
}

func TestAChangeThatStagingCannotTestMayNeedApproval(t *testing.T) {
	j := Judge{Cluster: "staging", Report: stagingWith("soaked: tag=1", "running: tag=2"), Soak: time.Hour, Git: line{}, ApproveUntested: true}
	for proposed, want := range map[string]Verdict{
		"tag=2":        {Running: true},
		"tag=2 size=p": {Waits: "waiting for approval: not tested in staging, because only this cluster has it: size", Cause: addons.HoldUntested},
	} {
		c := Change{Addon: "shop", FirstCommit: "m", LastCommit: "o", Inputs: inputsOf(proposed), Running: sets.KeySet(inputsOf("tag=1")), Now: noon}
		got, err := j.Verdict(t.Context(), c)
		check(t, err)

		if got.Waits != want.Waits || got.Cause != want.Cause || got.Running != want.Running || got.Note != "" || !got.Until.IsZero() {
			t.Errorf("%s: verdict %+v, want %+v", proposed, got, want)
		}
	}
}

func TestAValueRemainsRejectedWhileStagingTriesItWithAnotherChange(t *testing.T) {
	const bad = "soaked: tag=1 fix=0, failed: tag=2 fix=0, "

	for name, c := range map[string]struct {
		staging, proposed string
		want              addons.HoldCause
	}{
		"an urgent fix on top":   {bad + "trying: tag=2 fix=1", "tag=2 fix=1", addons.HoldRejected},
		"two commits on top":     {bad + "skipped: tag=2 fix=1, trying: tag=2 fix=2", "tag=2 fix=2", addons.HoldRejected},
		"reverted, with a fix":   {bad + "failed: tag=2 fix=1, trying: tag=1 fix=1", "tag=1 fix=1", ""},
		"replaced":               {bad + "trying: tag=3 fix=0", "tag=3 fix=0", ""},
		"healthy with the fix":   {bad + "soaking: tag=2 fix=1", "tag=2 fix=1", ""},
		"healthy in between":     {bad + "replaced: tag=2 fix=1, trying: tag=2 fix=2", "tag=2 fix=2", ""},
		"tried for a first time": {"soaked: tag=1 fix=0, trying: tag=2 fix=0", "tag=2 fix=0", ""},
	} {
		j := Judge{Cluster: "staging", Report: stagingWith(strings.Split(c.staging, ", ")...), Soak: time.Hour, Git: line{}}
		change := Change{Addon: "shop", FirstCommit: "m", Inputs: inputsOf(c.proposed), Running: sets.KeySet(inputsOf("tag=1 fix=0")), Now: noon}

		got, err := j.Verdict(t.Context(), change)
		check(t, err)

		if got.Waits == "" || got.Cause != c.want {
			t.Errorf("%s: verdict %+v, want a wait with the cause %q", name, got, c.want)
		}
	}
}

func TestCommitsThatComeFasterThanTheSoakNeedAttention(t *testing.T) {
	for staging, want := range map[string]addons.HoldCause{
		"soaked: a=1, replaced: a=2, replaced: a=3, soaking: a=4": addons.HoldBehind,
		"soaked: a=1, failed: a=2, replaced: a=3, soaking: a=4":   "",
		"replaced: a=1, replaced: a=2, soaked: a=3, soaking: a=4": "",
	} {
		r := stagingWith(strings.Split(staging, ", ")...)
		r.Addons[0].Content.Records[3].At = metav1.NewTime(noon.Add(-59 * time.Minute))
		c := Change{Addon: "shop", FirstCommit: "m", Inputs: inputsOf("a=4"), Running: sets.KeySet(inputsOf("a=1")), Now: noon}
		got, err := Judge{Cluster: "staging", Report: r, Soak: time.Hour, Git: line{}}.Verdict(t.Context(), c)
		check(t, err)
		if got.Waits == "" || got.Cause != want {
			t.Errorf("%s: verdict %+v, want a wait with the cause %q", staging, got, want)
		}
	}
}

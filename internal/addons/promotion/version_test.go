package promotion

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// ran is a release of the followed cluster that is healthy for some minutes.
type ran struct {
	chart   string
	minutes time.Duration
	edit    func(*addons.SoakRecord)
}

func running(chart string, minutes time.Duration) ran { return ran{chart: chart, minutes: minutes} }

func (r ran) with(edit func(*addons.SoakRecord)) ran {
	r.edit = edit

	return r
}

func failedAtFirst(r *addons.SoakRecord) { r.FailedAt = &r.StartedAt }

// on returns the report of a cluster in which each release has replaced the previous one, and the last runs until noon.
func on(releases ...ran) Report {
	records := make([]addons.SoakRecord, len(releases))
	end := metav1.NewTime(noon)

	for i, r := range slices.Backward(releases) {
		start := metav1.NewTime(end.Add(-r.minutes*time.Minute - time.Second))
		records[i] = addons.SoakRecord{Hash: r.chart, Chart: r.chart, StartedAt: start, HealthySince: &start}

		if i < len(releases)-1 {
			records[i].HealthySince = nil
			records[i].HealthyFrom = &start
			records[i].HealthyTo = new(end)
		}

		if r.edit != nil {
			r.edit(&records[i])
		}

		end = start
	}

	return Report{Time: noon, Addons: []Addon{{Name: "shop", Soaks: records}}}
}

// paused ends the healthy period before the release is replaced.
func paused(r *addons.SoakRecord) {
	r.HealthySince = nil
	r.HealthyFrom = &r.StartedAt
	r.HealthyTo = &metav1.Time{Time: r.StartedAt.Add(61 * time.Minute)}
}

func TestPinResolvesARangeToWhatEveryClusterRan(t *testing.T) {
	versions, isRange := RangeOf(&addons.AddonSource{Helm: &addons.HelmSource{Chart: "charts/shop", Version: "^1.0"}})
	if _, exact := RangeOf(&addons.AddonSource{Helm: &addons.HelmSource{Version: "v1.2.3+build"}}); !isRange || exact {
		t.Fatalf("RangeOf reports %t for a range and %t for a version", isRange, exact)
	}

	rollback := func(r *addons.SoakRecord) { r.Rollback = true }

	for name, c := range map[string]struct {
		running string
		reports []Report
		want    string
	}{
		"first install":       {"", []Report{on(running("shop-1.2.0", 1))}, "1.2.0"},
		"soaked before newer": {"shop-1.1.0", []Report{on(running("shop-1.2.0", 60), running("shop-1.3.0", 1))}, "1.2.0"},
		"then the newer":      {"shop-1.2.0", []Report{on(running("shop-1.2.0", 60), running("shop-1.3.0", 1))}, "1.3.0"},
		"no downgrade":        {"shop-1.3.0", []Report{on(running("shop-1.2.0", 60))}, "1.3.0"},
		"out of range":        {"shop-1.1.0", []Report{on(running("shop-2.0.0", 60))}, "1.1.0"},
		"the slowest cluster": {"", []Report{on(running("shop-v1.10.0", 60)), on(running("shop-v1.9.0", 60))}, "v1.9.0"},
		"not run yet":         {"shop-0.9.0", []Report{on()}, ""},

		// Release 0.13.0 chose the same versions from status.releases.
		"soaked with two sets of values": {"shop-1.1.0", []Report{on(running("shop-1.2.0", 60), running("shop-1.3.0", 30), running("shop-1.3.0", 30))}, "1.3.0"},
		"paused after its soak":          {"shop-1.1.0", []Report{on(running("shop-1.2.0", 90).with(paused))}, "1.1.0"},
		"paused, then replaced":          {"shop-1.1.0", []Report{on(running("shop-1.2.0", 90).with(paused), running("shop-2.0.0", 1))}, "1.1.0"},
		"recovered":                      {"shop-1.1.0", []Report{on(running("shop-1.2.0", 60), running("shop-1.3.0", 60).with(failedAtFirst))}, "1.3.0"},
		"rolled back":                    {"shop-1.1.0", []Report{on(running("shop-1.1.0", 60), running("shop-1.2.0", 60), running("shop-1.1.0", 1).with(rollback))}, "1.1.0"},
		"undefined":                      {"shop-1.1.0", []Report{{}}, ""},
	} {
		if got := versions.Pin("shop", c.running, time.Hour, c.reports); got != c.want {
			t.Errorf("%s: pinned %q, want %q", name, got, c.want)
		}
	}
}

func TestPinSkipsATagThatNoRangeSelects(t *testing.T) {
	versions, _ := RangeOf(&addons.AddonSource{OCI: &addons.OCISource{Repo: "oci://registry.example/shop", Semver: ">=1.0.0"}})

	// Both clusters ran such a tag before the definition changed from oci.tag to oci.semver.
	for _, tag := range []string{"42", "20260105", "1.3"} {
		earlier := addons.ArtifactRevision(tag, "sha256:aa")
		staging := on(running(earlier, 60), running(addons.ArtifactRevision("1.2.0", "sha256:bb"), 60))

		if got := versions.Pin("shop", earlier, time.Hour, []Report{staging}); got != "1.2.0" {
			t.Errorf("after the tag %s: pinned %q, want 1.2.0", tag, got)
		}
	}
}

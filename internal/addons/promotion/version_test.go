package promotion

import (
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// running is a release that has been healthy for the given minutes.
func running(revision string, minutes time.Duration) Run {
	return Run{Revision: revision, HealthySince: noon.Add(-minutes * time.Minute), Current: true}
}

func replacedRun(revision string, minutes int64) Run {
	return Run{Provenance: addons.Provenance{HealthySeconds: 60 * minutes}, Revision: revision}
}

func TestPinResolvesARangeToWhatEveryClusterRan(t *testing.T) {
	versions, isRange := RangeOf(&addons.HelmSource{Chart: "charts/shop", Version: "^1.0"})
	if _, exact := RangeOf(&addons.HelmSource{Version: "v1.2.3+build"}); !isRange || exact {
		t.Fatalf("RangeOf reports %t for a range and %t for a version", isRange, exact)
	}

	on := func(runs ...Run) Report { return Report{Time: noon, Addons: []Addon{{Name: "shop", Runs: runs}}} }
	for name, c := range map[string]struct {
		running string
		reports []Report
		want    string
	}{
		"first install":       {"", []Report{on(running("shop-1.2.0", 1))}, "1.2.0"},
		"soaked before newer": {"shop-1.1.0", []Report{on(replacedRun("shop-1.2.0", 60), running("shop-1.3.0", 1))}, "1.2.0"},
		"then the newer":      {"shop-1.2.0", []Report{on(replacedRun("shop-1.2.0", 60), running("shop-1.3.0", 1))}, "1.3.0"},
		"no downgrade":        {"shop-1.3.0", []Report{on(running("shop-1.2.0", 60))}, "1.3.0"},
		"out of range":        {"shop-1.1.0", []Report{on(running("shop-2.0.0", 60))}, "1.1.0"},
		"the slowest cluster": {"", []Report{on(running("shop-v1.10.0", 60)), on(running("shop-v1.9.0", 60))}, "v1.9.0"},
		"not run yet":         {"shop-0.9.0", []Report{on()}, ""},
		"undefined":           {"shop-1.1.0", []Report{{}}, ""},
	} {
		if got := versions.Pin("shop", c.running, time.Hour, c.reports); got != c.want {
			t.Errorf("%s: pinned %q, want %q", name, got, c.want)
		}
	}
}

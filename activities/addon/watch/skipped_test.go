package watch

import (
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/preview"
)

func TestALastingRefusalIsRetriedEverLessOften(t *testing.T) {
	const sweepMinutes = 3

	var minute int

	w := &Drift{skipped: cache.NewExpiring(), Previewer: &preview.Previewer{Now: func() time.Time { return time.Unix(int64(minute)*60, 0) }}}
	a := &addons.Addon{Status: addons.AddonStatus{Sets: &addons.Sets{Inventory: "first"}}}

	var attempts []int

	for ; minute < 2*60; minute += sweepMinutes {
		if w.retriesSkipped(a) {
			attempts = append(attempts, minute)
		}
	}

	if want := []int{0, 3, 6, 9, 12, 15, 18, 21, 24, 30, 39, 57, 87, 117}; !slices.Equal(attempts, want) {
		t.Errorf("attempts at the minutes %v, want %v", attempts, want)
	}

	a.Status.Sets.Inventory = "second"

	if !w.retriesSkipped(a) {
		t.Error("no attempt is due after an object was restored, want one")
	}
}

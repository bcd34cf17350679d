package promotion

import (
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestTrimmingAHistoryLeavesItsNewestVersions(t *testing.T) {
	s := addons.AddonStatus{Content: &addons.ContentHistory{}}

	var all []Content
	for i := range 60 {
		all = append(all, sets.New(Digest(i), 1000))
		Append(s.Content, all[i], noon)
		s.Fit()
	}

	versions := Versions(s.Content)
	if len(versions) != 50 || !s.Content.Partial || s.Content.Dropped != 10 {
		t.Fatalf("there are %d versions, partial is %t and dropped %d; want 50, true and 10", len(versions), s.Content.Partial, s.Content.Dropped)
	}

	for i, v := range versions {
		if !v.Content.Equal(all[10+i]) {
			t.Errorf("version %d is %v, want %v", i, v.Content, all[10+i])
		}
	}
}

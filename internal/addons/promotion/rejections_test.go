package promotion

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestARejectionOutlastsAReinstallThatHasNotRendered(t *testing.T) {
	j := Judge{Cluster: "staging", Git: line{}, Report: Report{Addons: []Addon{{Name: "shop", Phase: addons.PhasePending}}}}
	c := Change{Addon: "shop", SameSource: true, Rejections: Rejections{"staging": Content{1: {}}}}

	v, err := j.Verdict(t.Context(), c)
	if err != nil || v.Cause != addons.HoldRejected || v.Rejected != nil {
		t.Errorf("got %+v, %v; want a rejection, with its record left as it is", v, err)
	}
}

package promotion

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// withPending returns an add-on that was given a version at each of the commits, which are named in alphabetical order.
func withPending(commits string, hold *addons.Hold) *addons.Addon {
	a := &addons.Addon{}
	a.Annotations = map[string]string{addons.AnnotationSource: "shop.yaml@" + commits[len(commits)-1:]}
	a.Status = addons.AddonStatus{AppliedHash: "runs", Hold: hold, Content: &addons.ContentHistory{Records: []addons.ContentRecord{{Commit: "a", Hash: "runs"}}}}
	for _, commit := range commits {
		record := addons.ContentRecord{Commit: string(commit), At: metav1.NewTime(noon.Add(time.Duration(commit) * time.Minute))}
		a.Status.Content.Records = append(a.Status.Content.Records, record)
	}
	return a
}

func TestADependentWaitsOnlyForWhatItWasCommittedOrTestedWith(t *testing.T) {
	soaking := &addons.Hold{Reason: addons.HoldFollow, Until: &metav1.Time{Time: noon}}
	inOutage := &addons.Hold{Reason: addons.HoldFollow, SoakingIn: "staging"}
	rejected := &addons.Hold{Reason: addons.HoldFollow}
	for name, c := range map[string]struct {
		dependent, dependency string
		hold                  *addons.Hold
		follows, want         bool
	}{
		"one commit":                     {"b", "b", rejected, true, true},
		"one commit, and later ones":     {"bd", "bc", rejected, true, true},
		"after a rejected change":        {"c", "b", rejected, true, false},
		"after a change that soaks":      {"c", "b", soaking, true, true},
		"after a soak in an outage":      {"c", "b", inOutage, true, true},
		"before a change that soaks":     {"b", "c", soaking, true, false},
		"after a change that has soaked": {"c", "b", nil, true, true},
		"after an untested change":       {"c", "b", nil, false, false},
	} {
		if got := MayNeed(withPending(c.dependent, nil), withPending(c.dependency, c.hold), c.follows); got != c.want {
			t.Errorf("%s: MayNeed = %t, want %t", name, got, c.want)
		}
	}
}

package plan_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

// others is a plan.Others with fixed answers.
type others struct {
	hold  plan.Hold
	takes plan.Taking
	err   error
}

func (o others) Holds(context.Context, string, manifest.ID, types.UID) (plan.Hold, error) {
	return o.hold, o.err
}
func (o others) Takes(context.Context, manifest.ID) (plan.Taking, error) { return o.takes, o.err }

// The object has another add-on's label and a different value. Taking it over is an adoption only if that
// add-on no longer exists.
func TestTakingOverFromAnotherAddon(t *testing.T) {
	c := newCluster(t)
	o := c.object(configMap)
	mark(o.Unstructured, "other")
	c.applyAs("rendimiento-addons", o.Unstructured)
	for hold, want := range map[plan.Hold]struct{ blocked, adopts bool }{
		plan.Held: {blocked: true}, plan.HandedOver: {}, plan.Left: {adopts: true},
	} {
		r := c.rendered(strings.Replace(configMap, "blue", "red", 1))
		r.Others = others{hold: hold}
		i := c.onlyItem(r)
		if i.Action != plan.Update || i.Owner != plan.OwnerOf("other") || (i.Blocked != "") != want.blocked || i.Adopts != want.adopts || !i.Unmarked {
			t.Errorf("hold %v: it is planned as %+v", hold, i)
		}
	}
	r := c.rendered(configMap)
	r.Others = others{err: errors.New("no answer")}
	if _, err := c.Plan(t.Context(), r); err == nil || !strings.Contains(err.Error(), "whether the add-on other still has it: no answer") {
		t.Errorf("without an answer: %v", err)
	}
}

// The takeover is checked when planning and again just before the deletion, because the other add-on may appear
// in between.
func TestPruneRetainsObjectThatAnotherAddonTakesOver(t *testing.T) {
	c := newCluster(t)
	old := c.rendered(configMap)
	c.apply(old)
	o := old.Set.Objects[0]
	r := c.rendered(deployment)
	r.Prune, r.Previous = true, []plan.Owned{{ID: o.ID(), UID: c.uid(o.Unstructured)}}
	planned := itemOf(t, c.mustPlan(r), o.GetName())
	if planned.Action != plan.Prune {
		t.Fatalf("with nobody who takes it, it is planned as %+v", planned)
	}
	r.Others = others{takes: plan.Taking{Note: "the add-on other takes it over"}}
	fresh, _, err := c.Rechecks(r).Item(t.Context(), planned)
	for name, i := range map[string]plan.Item{"planned": itemOf(t, c.mustPlan(r), o.GetName()), "just before it is deleted": fresh} {
		if i.Action != plan.Keep || i.Foreign || i.Note != "the add-on other takes it over" || i.Hash == planned.Hash || err != nil {
			t.Errorf("%s: %+v, %v", name, i, err)
		}
	}
	r.Others = others{err: errors.New("no answer")}
	if _, err := c.Plan(t.Context(), r); err == nil || !strings.Contains(err.Error(), "whether another add-on takes it over: no answer") {
		t.Errorf("without an answer: %v", err)
	}
}

package plan_test

import (
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/plan"
)

func TestDeletedJob(t *testing.T) {
	ending := strings.Replace(job, "spec:", "spec:\n  ttlSecondsAfterFinished: 60", 1)
	for name, test := range map[string]struct {
		applied, rendered string
		want              plan.Action
	}{
		"has finished, if it has a TTL":       {ending, ending, plan.Unchanged},
		"is recreated if it has none":         {job, job, plan.Create},
		"is recreated if its content changed": {ending, strings.Replace(ending, "job:1", "job:2", 1), plan.Create},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			r := c.rendered(test.applied)
			c.apply(r)
			before := c.onlyItem(r)
			r.Previous = []plan.Owned{{ID: before.ID, UID: before.UID, Content: before.Content}}
			c.delete(r.Set.Objects[0].Unstructured)

			r.Set = c.rendered(test.rendered).Set
			i := c.onlyItem(r)
			if i.Action != test.want || (i.Hash == before.Hash) != (test.want == plan.Unchanged) {
				t.Errorf("it is planned as %+v, was %+v; want %s", i, before, test.want)
			}
			if i.Action == plan.Unchanged && (i.UID != before.UID || i.Content != before.Content) {
				t.Errorf("the inventory would have %+v, had %+v", i, before)
			}
		})
	}
}

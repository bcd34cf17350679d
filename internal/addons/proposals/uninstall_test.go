package proposals_test

import (
	"context"
	"testing"

	api "example.com/fairlead/api/client"
)

func TestARefreshedDescriptionSaysThatTheUninstallWillWait(t *testing.T) {
	secret := func(name string) api.PlanItem {
		return api.PlanItem{Object: api.Object{Kind: "Secret", Namespace: "default", Name: name}, Action: "prune"}
	}

	items := []api.PlanItem{secret("web")}

	w := newWorld(t, forges["github"], false)
	w.PlanUninstall = func(context.Context, string) ([]api.PlanItem, error) { return items, nil }
	w.proposed(w.Remove(t.Context(), editWeb, true))
	w.contains(w.pull(1).title, "[Fairlead-Uninstall: web] [Objects: ")
	w.contains(w.pull(1).description, "if a sync adds an object to delete before the merge, the uninstall waits")

	items = append(items, secret("newer"))

	w.Push("Add a Secret", map[string]string{"v1/newer.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: newer}}"})
	w.poll()
	w.contains(w.pull(1).description, "the uninstall would now also delete Secret default/newer")

	// A repeated request adds no commit, so it must not change the list either.
	w.proposed(w.Remove(t.Context(), editWeb, true))
	w.contains(w.pull(1).description, "the uninstall would now also delete Secret default/newer")
}

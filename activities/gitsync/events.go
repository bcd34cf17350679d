package gitsync

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/events"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func (a *Activities) recordChanges(p *plan, r wire.GitSyncReport) {
	a.Events.Record("", p.sync, events.Normal("AddonsChanged", fmt.Sprintf("commit %.7s by %s (%s): %s", p.tip.Commit, truncateLine(p.commit.Author), truncateLine(p.commit.Subject), r.Changes())))
	for _, removal := range p.removals {
		if removal.note != "" && slices.Contains(p.removed, removal.addon.Name) {
			a.Events.Record("", p.sync, events.Normal("UninstallUntested", "the uninstall of "+removal.addon.Name+" was "+removal.note))
		}

		if name := removal.addon.Name; removal.intent == intentUnclear && slices.Contains(p.removed, name) {
			a.Events.Record("", p.sync, events.Warning("UninstallUnclear", "the objects of "+name+" are retained: the squashed commit lists later commits "+
				"that may have withdrawn its uninstall trailer. To uninstall, restore the definition and delete it in a commit of its own"))
		}
	}
}

// recordReadiness records an Event when the reason of the Ready condition changes. It repeats a warning for
// each new commit while the problem lasts.
func (a *Activities) recordReadiness(g *addons.GitSync, before addons.GitSyncStatus) {
	was, is := meta.FindStatusCondition(before.Conditions, addons.ConditionReady), meta.FindStatusCondition(g.Status.Conditions, addons.ConditionReady)
	changed := was == nil || was.Reason != is.Reason
	switch normal := is.Status == metav1.ConditionTrue || is.Reason == reasonDeleting; {
	case normal && changed:
		a.Events.Record("", g, events.Normal(is.Reason, is.Message))
	case !normal && (changed || before.Commit != g.Status.Commit):
		a.Events.Record("", g, events.Warning(is.Reason, is.Message))
	}
}

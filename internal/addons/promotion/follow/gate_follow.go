package follow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
)

// Followed is what the followed clusters say about a plan.
type Followed struct {
	Hold Hold
	// Note says what they could not vouch for, if there is no hold.
	Note string
	// Rejections are those to record on the Addon.
	Rejections promotion.Rejections
}

// Follow judges a plan of a by the clusters that sync follows. a must have been read after sync.
func (g Gate) Follow(ctx context.Context, a *addons.Addon, sync *addons.GitSync, plan Plan) Followed {
	// A rejection stands until its cluster is judged again, or is no longer followed.
	out := Followed{Rejections: promotion.Rejections{}}
	recorded := promotion.RejectionsOf(a)

	for _, cluster := range sync.Spec.Follow {
		out.Rejections.Set(cluster.Name, recorded[cluster.Name])
	}

	out.Hold, out.Note = g.follow(ctx, a, sync, plan, out.Rejections)

	return out
}

// follow returns the hold or the note, and updates the rejections.
func (g Gate) follow(ctx context.Context, a *addons.Addon, sync *addons.GitSync, plan Plan, rejections promotion.Rejections) (hold Hold, note string) {
	if g.Reader.Sources == nil {
		return Hold{Reason: addons.HoldFollow, Message: "this worker cannot compare commits with followed clusters: its Sources is not a *source.Sources"}, ""
	}
	change, err := g.Reader.Pending(ctx, a, sync, plan, g.Now)
	if err != nil {
		g.Log.WarnContext(ctx, "cannot read the change to an add-on", "addon", a.Name, "error", err)
		return Hold{Reason: addons.HoldFollow, Message: "cannot read the change because git or the stored render is unavailable; the worker's log has the error"}, ""
	}
	// No other cluster shares a rotated Secret.
	if change.SameSource && (change.Rendered == nil || !change.Rendered.ChangesPublicFields()) {
		return Hold{}, ""
	}

	// A cluster that has uninstalled the add-on no longer reports that it rejected this change.
	if a.Annotations[addons.AnnotationUninstallPlanned] == "true" {
		return Hold{Reason: addons.HoldFollow, Message: "a later commit uninstalls this add-on"}, ""
	}

	repos := Git(g.Reader.Sources, a, sync, change)
	var waits, notes []string
	var ends []time.Time
	var cause addons.HoldCause
	for _, cluster := range sync.Spec.Follow {
		v := g.ask(ctx, cluster, sync, change, repos)
		if v.Rejected != nil {
			rejections.Set(cluster.Name, v.Rejected)
		}

		if v.Waits != "" {
			waits = append(waits, v.Waits)
			ends = append(ends, v.Until)
			cause = cmp.Or(cause, v.Cause)
		} else if v.Note != "" {
			notes = append(notes, v.Note)
		}

		// One cluster's question must not hide another's rejection.
		if v.Cause == addons.HoldRejected {
			cause = v.Cause
		}
	}
	if len(waits) == 0 {
		return Hold{}, strings.Join(notes, "; ")
	}
	hold = Hold{Reason: addons.HoldFollow, Cause: cause, Message: strings.Join(waits, "; ")}
	if !slices.ContainsFunc(ends, time.Time.IsZero) {
		hold.Until = slices.MaxFunc(ends, time.Time.Compare)
	}
	return hold, ""
}

// ask returns one cluster's verdict. Whatever cannot be found out makes the change wait.
func (g Gate) ask(ctx context.Context, cluster addons.FollowedCluster, sync *addons.GitSync, change promotion.Change, repos promotion.Git) promotion.Verdict {
	remote := promotion.Remote{Secrets: g.Client, Namespace: g.Namespace}

	// Any add-on there may be the one that deploys a ConfigMap.
	only := change.Addon
	if len(change.Suppliers) > 0 {
		only = ""
	}

	report, err := remote.Report(ctx, cluster, only)
	if err != nil {
		return promotion.Verdict{Waits: fmt.Sprintf("%s is unreachable: %s", cluster.Name, err)}
	}

	v, err := promotion.NewJudge(sync, cluster.Name, report, repos).Verdict(ctx, change)
	if err != nil {
		g.Log.WarnContext(ctx, "cannot compare commits with a followed cluster", "addon", change.Addon, "cluster", cluster.Name, "error", err)
		return promotion.Verdict{Waits: "cannot compare commits with " + cluster.Name + " because git is unavailable; the worker's log has the error"}
	}
	if v.Waits != "" || !v.Running {
		return v
	}
	// The report is only as fresh as that cluster's last sweep, and does not change at all while its worker is down.
	objects, err := remote.Objects(ctx, cluster, change.Addon)
	if err != nil {
		return promotion.Verdict{Waits: fmt.Sprintf("%s cannot confirm that its objects are healthy: %s", cluster.Name, err)}
	}
	for _, o := range objects {
		if promotion.Unhealthy(o) {
			return promotion.Verdict{Waits: fmt.Sprintf("%s %s is not healthy in %s", o.Kind, o.Name, cluster.Name)}
		}
	}
	return v
}

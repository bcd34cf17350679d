package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/release"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// helmRelease holds the findings from the records of a Helm release that is being adopted. It is zero if there
// are no records.
type helmRelease struct {
	// unfinished is a message if the last revision's status is not "deployed", such as after a failed upgrade.
	unfinished string
	// extra are the release's live objects that the add-on does not render.
	extra storage.Inventory
}

// unsynced reports whether Fairlead has never started a sync of a. Status.Adopted is set by the first completed
// sync, and Status.Sync describes an unfinished one.
func unsynced(a *addons.Addon) bool { return !a.Status.Adopted && a.Status.Sync == nil }

// helmRelease reads the records of the Helm release that a first sync adopts. It reads from the newest revision
// back to the last deployed one, because a failed upgrade leaves objects of both.
func (pv *Previewer) helmRelease(ctx context.Context, a *addons.Addon, render storage.Render) (out helmRelease, err error) {
	if !unsynced(a) || render.Release.Adopts == 0 {
		return out, nil
	}

	records, err := pv.Cluster.HelmReleases(ctx, render.Release.Namespace, render.Release.Name)
	if err != nil {
		return out, err
	}
	seen := map[manifest.ID]bool{}
	for _, o := range render.Set.Objects {
		seen[o.ID()] = true
	}
	for i, record := range records {
		if i == 0 && record.Info.Status != release.StatusDeployed {
			out.unfinished = fmt.Sprintf("revision %d of Helm release %s is %s", record.Version, record.Name, record.Info.Status)
		}

		set, err := source.HelmObjects(record, pv.Cluster.Scope())
		if err != nil {
			return out, err
		}

		out.extra, err = pv.appendLive(ctx, out.extra, set, render.Release, seen)
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

// appendLive appends an inventory entry for each object in `set` whose live Helm annotations still name the Helm
// release `of`. It skips the IDs in `seen`, and adds the others to `seen`.
func (pv *Previewer) appendLive(ctx context.Context, to storage.Inventory, set manifest.Set, of storage.Release, seen map[manifest.ID]bool) (storage.Inventory, error) {
	for _, o := range set.Objects {
		if seen[o.ID()] {
			continue
		}
		seen[o.ID()] = true

		live, err := pv.Metadata(ctx, o.ID())
		if err != nil {
			return nil, err
		}
		if live.Annotations[manifest.HelmReleaseName] == of.Name && live.Annotations[manifest.HelmReleaseNamespace] == of.Namespace {
			to = append(to, plan.Owned{ID: o.ID(), UID: live.UID})
		}
	}
	return to, nil
}

// Metadata reads a live object's metadata. It is zero if the object or its kind does not exist.
func (pv *Previewer) Metadata(ctx context.Context, id manifest.ID) (metav1.ObjectMeta, error) {
	var live metav1.PartialObjectMetadata

	mapping, err := pv.Cluster.Mapper.RESTMapping(id.GroupKind)
	if err == nil {
		live.SetGroupVersionKind(mapping.GroupVersionKind)
		err = pv.Cluster.Client.Get(ctx, client.ObjectKey{Namespace: id.Namespace, Name: id.Name}, &live)
	}
	if client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
		return metav1.ObjectMeta{}, fmt.Errorf("read %s: %w", id, err)
	}
	return live.ObjectMeta, nil
}

// report adds the findings to out. An unfinished revision and objects that would be pruned go into out.Adopts,
// which blocks the sync unless spec.allowAdoptChanges is set. Objects that are retained go into out.Warning.
func (h helmRelease) report(out *Preview) {
	var pruned, retained []string
	for _, item := range out.Plan.Items {
		switch {
		case !slices.ContainsFunc(h.extra, func(o plan.Owned) bool { return o.ID == item.ID }):
		case item.Action == plan.Prune:
			pruned = append(pruned, item.ID.String())
		default:
			retained = append(retained, item.ID.String())
		}
	}
	if len(pruned) > 0 {
		out.Adopts = join(out.Adopts, "adoption would delete "+joinLimited(pruned, ", ", maxSummary)+
			", which Helm's release has and the render lacks: set allowAdoptChanges, or match Helm's values")
	}
	if len(retained) > 0 {
		out.Warning = join(out.Warning, "in Helm's release but not in the render, and retained: "+joinLimited(retained, ", ", maxSummary))
	}
	if h.unfinished != "" {
		out.Adopts = join(h.unfinished+": repair it with helm, or set allowAdoptChanges to continue it with an upgrade and its hooks", out.Adopts)
	}
}

// runsWithoutHistory reports whether the Addon's status records no sync, yet objects with the add-on's label
// already exist. Objects that survive an uninstall do not count.
func runsWithoutHistory(a *addons.Addon, pv *Preview) bool {
	return unsynced(a) && running(pv, labelled)
}

// labelled reports whether the object exists and already belongs to this add-on, by its label or the inventory. A
// plan item has no field for this. So an existing object counts as the add-on's own unless it is shared, is being
// adopted, or belongs to another add-on.
func labelled(item plan.Item) bool {
	return item.UID != "" && !item.Shared && !item.Adopts && !plan.IsAddon(item.Owner)
}

// running reports whether the plan item of any rendered object satisfies the predicate. It ignores objects that
// survive an uninstall, because they do not show that the add-on is installed.
func running(pv *Preview, matches func(plan.Item) bool) bool {
	found := map[manifest.ID]bool{}
	for _, item := range pv.Plan.Items {
		found[item.ID] = matches(item) && !item.Reinstalls
	}

	return slices.ContainsFunc(pv.Render.Set.Objects, func(o manifest.Object) bool {
		return found[o.ID()] && !plan.NeverDeleted(o.ID().GroupKind) && manifest.RetainedBy(o, true) == ""
	})
}

// adoptLabelled marks the existing objects with the add-on's label as adopted, so that changing them requires
// spec.allowAdoptChanges.
func adoptLabelled(p *plan.Plan) {
	for i, item := range p.Items {
		if labelled(item) && item.Action != plan.Prune && item.Action != plan.Keep {
			p.Items[i].Adopts = true
		}
	}
}

// adoptsNothing reports whether the add-on's first sync is an adoption (lifecycle None) but finds no installation
// to adopt. There is no installation if:
//   - none of the plan's objects exist, or
//   - some are missing, and only objects that survive an uninstall, such as CRDs, exist. An earlier installation
//     may have left them behind. If it left a Secret, none has to be missing.
func adoptsNothing(a *addons.Addon, pv *Preview) bool {
	if a.Status.Adopted || pv.Lifecycle != None {
		return false
	}
	exists := func(item plan.Item) bool { return item.UID != "" && !item.Shared }
	incomplete := pv.Plan.Counts.Create > 0 || slices.ContainsFunc(pv.Plan.Items, func(item plan.Item) bool { return item.Reinstalls })

	return !slices.ContainsFunc(pv.Plan.Items, exists) || (incomplete && !running(pv, exists))
}

// join joins the messages that are not empty.
func join(messages ...string) string {
	return strings.Join(slices.DeleteFunc(messages, func(s string) bool { return s == "" }), "; ")
}

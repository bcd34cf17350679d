package preview

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// RemovalRefusal returns why an add-on with this inventory must not be uninstalled, or "". The uninstall would delete
// the worker or its permissions halfway. It need not look for their Namespace, which is never deleted.
func (pv *Previewer) RemovalRefusal(addon string, inventory storage.Inventory) string {
	for _, o := range inventory {
		ref := addons.ServiceAccountRef{Namespace: o.ID.Namespace, Name: o.ID.Name}
		if o.ID.GroupKind == (schema.GroupKind{Kind: "ServiceAccount"}) && slices.Contains(pv.Self.Accounts, ref) {
			return fmt.Sprintf("Fairlead cannot uninstall itself: add-on %s contains %s, which Fairlead acts as; "+
				"to remove Fairlead, use fairlead addon eject and then helm uninstall", addon, o.ID)
		}
	}

	return ""
}

// Removal is the plan of an uninstall.
type Removal struct {
	Request plan.Request
	Plan    *plan.Plan
	// Generated lists the Secrets that are retained for a claim. The uninstall must annotate them with
	// AnnotationRetainedBy before it deletes anything.
	Generated []manifest.ID
}

// Removal plans the uninstall of the objects in an add-on's inventory, both for its preview and to execute it.
func (pv *Previewer) Removal(ctx context.Context, a *addons.Addon, inventory storage.Inventory) (out Removal, err error) {
	ctx = account.With(ctx, a)
	out.Request = plan.Request{Addon: a.Name, Previous: inventory, Prune: true, Others: pv.Directory.Of(a)}

	out.Plan, err = pv.Planner().Removal(ctx, out.Request)
	if err != nil {
		return out, err
	}

	applied, err := pv.Store.Render(ctx, a.Name, storage.Digest(cmp.Or(a.Status.Sets, &addons.Sets{}).Render))
	if ignoreLost(err) != nil {
		return out, err
	}

	claimRemains, err := pv.claims().AddToRemoval(ctx, out.Plan, a.Name, objectsAndHooks(applied.Set))
	if err != nil {
		return out, err
	}

	pruned := plan.PlannedPrunes(out.Plan)

	for _, id := range generatedSecrets(a, applied, out.Plan) {
		live, err := pv.Metadata(ctx, id)
		if err != nil {
			return out, err
		}

		// An interrupted uninstall may have deleted the StatefulSet that showed whose claim it is.
		needed := claimRemains || live.Annotations[addons.AnnotationRetainedBy] == a.Name
		owned := pruned[id] || live.Labels[addons.LabelAddon] == a.Name

		if needed && owned {
			out.Plan.Put(plan.Item{ID: id, Version: "v1", Action: plan.Keep, Note: claimMayNeed})
			out.Generated = append(out.Generated, id)
		}
	}

	return out, nil
}

// generatedSecrets returns the Secrets that may have generated values, among the objects of p and the hooks. An uninstall
// never deletes a hook, but the next install would replace it.
func generatedSecrets(a *addons.Addon, applied storage.Render, p *plan.Plan) []manifest.ID {
	// An object that the render lacks, perhaps because the render is lost, may have any values.
	generated := plan.SelectObjects(p, func(plan.Item) bool { return true })

	// Releases up to 0.12.0 recorded at most the recipes of an install, and a kustomization's charts have no record.
	isChart := applied.Release.Revision > 0 || a.Spec.Source.Helm != nil
	unknown := (isChart && applied.Patterns == nil && applied.Recipes == nil) || len(applied.Set.Inflated) > 0
	recipes := slices.Collect(maps.Keys(applied.Recipes))

	for _, o := range objectsAndHooks(applied.Set) {
		hasRecipe := slices.ContainsFunc(recipes, func(key string) bool { return strings.Contains(key, " "+o.ID().String()+" .") })
		generated[o.ID()] = unknown || hasRecipe || o.Generated != "" || source.LookedUp(applied, o.ID())
	}

	return slices.DeleteFunc(slices.Collect(maps.Keys(generated)), func(id manifest.ID) bool {
		return !generated[id] || id.GroupKind != schema.GroupKind{Kind: "Secret"} || id.Name == ""
	})
}

func objectsAndHooks(set manifest.Set) []manifest.Object {
	all := slices.Clone(set.Objects)
	for _, h := range set.Hooks {
		all = append(all, h.Object)
	}

	return all
}

// protectClaims keeps a sync from deleting a claim through its owner without an approval.
func (p *planning) protectClaims(ctx context.Context) error {
	return p.claims().Protect(ctx, p.out.Plan, !p.out.Rollback.Automatic)
}

// retainClaims lists the claims of a pruned StatefulSet as retained objects.
func (p *planning) retainClaims(ctx context.Context) error {
	return p.claims().AddOrphaned(ctx, p.out.Plan, p.addon.Name, p.writtenObjects())
}

func (pv *Previewer) claims() plan.Claims {
	return plan.Claims{Planner: pv.Planner(), Metadata: pv.Cluster.Metadata}
}

package preview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/pkg/text"
)

// This file makes deletions wait for the uninstalls that need their objects.

// DeletionWaits returns a status message for each add-on in all whose deletion must wait, by name.
func (d *Directory) DeletionWaits(ctx context.Context, all []addons.Addon, now time.Time) (map[string]string, error) {
	g, err := d.uninstalls(ctx, all)
	if err != nil {
		return nil, err
	}
	users, waits := g.Users(), map[string]string{}
	for name, a := range g.Addons {
		switch {
		case a.DeletionTimestamp.IsZero(), objectsDeleted(a):
		// An Addon that retains its objects waits only if it links two uninstalls, whose order would be lost with it.
		case len(users[name]) > 0 && (a.Uninstalls() || g.DependsOnLeaving(name)):
			waits[name] = "waits for the uninstall of " + listNames(users[name])
		case a.Uninstalls() && len(g.Lagging(name)) > 0:
			waits[name] = fmt.Sprintf("waits for the change of %s, whose running release depends on this add-on; approve that change, or remove the annotation %s there",
				listNames(g.Lagging(name)), promotion.AnnotationDroppedDependencies)
		case a.Uninstalls() && now.Sub(a.DeletionTimestamp.Time).Abs() < sameRemoval:
			waits[name] = mayFollow(g, name)
		}
	}
	return waits, nil
}

// objectsDeleted reports whether an uninstall has only its post-delete hooks left.
func objectsDeleted(a *addons.Addon) bool {
	return a.Status.Sync != nil && a.Status.Sync.Lifecycle == "delete" && a.Status.Sync.Applied
}

// mayFollow returns a message if other add-ons may be part of the same removal as the named one, or "".
func mayFollow(g uninstallGraph, name string) string {
	var names []string
	for _, b := range g.Addons {
		if b.DeletionTimestamp.IsZero() && !g.Leaving[b.Name] && (b.Uninstalls() || slices.Contains(b.Spec.DependsOn, addons.Dependency{Name: name})) {
			names = append(names, b.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}

	return fmt.Sprintf("waits up to %s in case these are uninstalled too: %s", sameRemoval, listNames(names))
}

// neededByUninstall postpones the prune of an object while other add-ons' uninstalls need v.a. The caller must
// have called v.all.
func (v *view) neededByUninstall(ctx context.Context, id manifest.ID) (plan.Taking, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.users == nil {
		g, err := v.d.uninstalls(ctx, v.liveList.Items, v.a.Name)
		if err != nil {
			return plan.Taking{}, err
		}
		v.users = []*addons.Addon{}
		for _, name := range g.Users()[v.a.Name] {
			v.users = append(v.users, g.Addons[name])
		}
	}
	for _, b := range v.users {
		// A confined add-on must not hold up prunes in other teams' namespaces.
		ref := b.Spec.ServiceAccountRef
		if account.Covers(ref, v.a.Spec.ServiceAccountRef) || slices.Contains([]string{"", ref.Namespace, b.Spec.Namespace}, id.Namespace) {
			return plan.Taking{Doubt: true, Note: "the uninstall of " + b.Name + " may need it"}, nil
		}
	}
	return plan.Taking{}, nil
}

// uninstalls builds the graph of all. It reads the inventories of the leaving add-ons, and of those in `also`.
func (d *Directory) uninstalls(ctx context.Context, all []addons.Addon, also ...string) (uninstallGraph, error) {
	g := uninstallGraph{Addons: map[string]*addons.Addon{}, Leaving: map[string]bool{}, Objects: map[string][]manifest.ID{}}
	syncs := map[string]error{}
	for i := range all {
		a := &all[i]
		g.Addons[a.Name] = a
		leaving, err := d.leaving(ctx, a, syncs)
		if err != nil {
			return g, err
		}
		if leaving {
			g.Leaving[a.Name] = true
		}
	}
	for name, a := range g.Addons {
		if !g.Leaving[name] && (len(g.Leaving) == 0 || !slices.Contains(also, name)) {
			continue
		}
		inventory, _, err := d.inventory(ctx, a)
		if err != nil {
			return g, fmt.Errorf("read the inventory of Addon %s: %w", name, err)
		}
		g.Objects[name] = slices.Collect(maps.Keys(inventory.uids))
	}
	return g, nil
}

// leaving reports whether a is being uninstalled, or its GitSync is about to do that. syncs caches the reads of GitSyncs.
func (d *Directory) leaving(ctx context.Context, a *addons.Addon, syncs map[string]error) (bool, error) {
	if !a.DeletionTimestamp.IsZero() {
		return a.Uninstalls() && !a.Released(), nil
	}
	sync := a.Labels[addons.LabelGitSync]
	if a.Annotations[addons.AnnotationUninstallPlanned] != "true" || sync == "" {
		return false, nil
	}
	// The plan ends with its GitSync, which leaves the annotation behind.
	if _, read := syncs[sync]; !read {
		syncs[sync] = d.Live.Get(ctx, client.ObjectKey{Name: sync}, &addons.GitSync{})
	}
	return syncs[sync] == nil, client.IgnoreNotFound(syncs[sync])
}

func listNames(names []string) string {
	return text.Head(strings.Join(slices.Sorted(slices.Values(names)), ", "), maxDirectoryReason, "…")
}

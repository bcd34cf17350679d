package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/pkg/settingstore"
)

const (
	// annotationRestored holds the id of the backup that an object was created from.
	annotationRestored = "fairlead.example.com/restored-from"
	maxConflicts       = 20
	maxFields          = 5
)

// plan is the difference between a backup and a cluster.
type plan struct {
	*file
	// live holds Fairlead's objects in the cluster. It also holds the cluster's Secrets and ConfigMaps, but only
	// from the namespaces in which the backup has an object of the same kind.
	live map[id]*object
	// own lists the cluster's Proxies, ProxyPools, Addons and GitSyncs. It omits GitSyncs that manage no Addon.
	own []*object
	// liveID is the ID with which the target cluster labels its proxy instances. A restore changes the cluster's
	// ID to the one in the backup, so that the cluster takes over the saved instances. takeover is the cluster's
	// record of such a change by an earlier restore, and says whether that restore finished.
	liveID   string
	takeover kube.Takeover
	// namespaces is the set of namespaces that exist in the cluster. It includes "", for cluster-scoped
	// objects.
	namespaces map[string]bool

	// foreign is true if the backup comes from an installation other than this one.
	foreign bool

	create, replace, retain []*object
	// superseded are the saved Proxies that their pool has replaced since the backup.
	superseded          []*object
	conflicts, warnings []string

	// differing are the cluster's generated tokens and CA that differ from the backup, with the saved data.
	differing []*object
}

// newPlan compares the backup f with the cluster. It writes nothing.
func newPlan(ctx context.Context, c client.Reader, f *file) (*plan, error) {
	own, missing, err := listOwn(ctx, c)
	if err != nil {
		return nil, err
	}
	p := &plan{file: f}
	if err := p.followInstallation(ctx, c); err != nil {
		return nil, err
	}
	ids := make([]id, len(f.Objects))
	for i, o := range f.Objects {
		if ids[i] = idOf(o); slices.Contains(missing, ids[i].kind) {
			return nil, fmt.Errorf("the backup has %s, but the cluster lacks the CRD; install Fairlead with it first", ids[i])
		}
	}
	if p.live, err = listData(ctx, c, ids); err != nil {
		return nil, err
	}
	p.addOwn(own)
	if p.liveID, p.takeover, err = kube.ClusterID(ctx, c); err != nil {
		return nil, err
	}
	if err := p.checkSelection(ctx, c); err != nil {
		return nil, err
	}
	if err := p.readNamespaces(ctx, c); err != nil {
		return nil, err
	}
	p.compare()
	p.skipUnreadable()
	p.checkGit()
	p.checkSecrets(ctx, c)
	return p, nil
}

// skipUnreadable leaves out the objects that only an earlier schema admitted. The API server would refuse them, which
// would stop the restore of all others.
func (p *plan) skipUnreadable() {
	p.create = slices.DeleteFunc(p.create, func(o *object) bool {
		field := unreadable.Field(o)
		if field == "" {
			return false
		}

		p.warn("%s is not restored, because its %s is malformed or out of range; create it again with a valid value", idOf(o), field)

		for _, instance := range instancesOf(o) {
			p.warn("instance %v of %s (provider %v, place %v) becomes an orphan; a sweep deletes it later, unless --orphans is report or off",
				instance["name"], idOf(o), instance["provider"], cmp.Or(instance["place"], "none"))
		}

		return true
	})
}

func (p *plan) addOwn(objects []*object) {
	inUse := map[string]bool{}
	for _, o := range objects { // Addons precede GitSyncs, so inUse is complete before it is read
		p.live[idOf(o)], inUse[o.GetLabels()[addons.LabelGitSync]] = o, true
		if o.GroupVersionKind() != kindGitSync || inUse[o.GetName()] {
			p.own = append(p.own, o)
		}
	}
}

// checkSelection refuses to restore selected Managed proxies into another cluster. A cluster takes over all instances
// of another or none, and would delete those that were not selected as orphans.
func (p *plan) checkSelection(ctx context.Context, c client.Reader) error {
	if p.only == nil {
		return nil
	}
	inUse, err := clusterID(ctx, c, ofKind(p.own, kindProxy))
	if err == nil && inUse != p.ClusterID && slices.ContainsFunc(ofKind(p.Objects, kindProxy), hasInstances) {
		return fmt.Errorf("the selected proxies have their instances under cluster ID %s, not %s; restore the whole file, or add --new-instances", p.ClusterID, inUse)
	}
	return err
}

func (p *plan) readNamespaces(ctx context.Context, c client.Reader) error {
	var all corev1.NamespaceList
	if err := c.List(ctx, &all); err != nil {
		return fmt.Errorf("list the namespaces: %w", err)
	}
	p.namespaces = map[string]bool{"": true}
	for i := range all.Items {
		p.namespaces[all.Items[i].Name] = true
	}
	if !p.namespaces[p.SystemNamespace] && len(ofKind(p.Objects, kindAddon)) > 0 {
		return fmt.Errorf("the backup's system namespace %s does not exist; install Fairlead in it first", p.SystemNamespace)
	}
	return nil
}

// compare decides for each object in the backup whether it is created, replaced, retained, skipped or in
// conflict.
func (p *plan) compare() {
	referenced, inBackup, resumed := references(p.Objects, p.SystemNamespace), map[id]bool{}, false
	// While a restore is unfinished, workers may change what it has created. Afterwards, a difference is the user's.
	unfinished := p.takesOver() || slices.ContainsFunc(p.own, func(o *object) bool { return o.GetAnnotations()[annotationUnfinished] != "" })
	for _, o := range p.Objects {
		live := p.live[idOf(o)]
		inBackup[idOf(o)] = true
		resumed = resumed || slices.Contains(ownKinds, o.GroupVersionKind()) && p.restored(live)
		switch {
		case p.replacedByPool(o):
			p.superseded = append(p.superseded, o)
		case idOf(o) == id{kindConfigMap, p.SystemNamespace, promotion.FreezeName}:
			p.restoreFreeze(o, live)
		case live == nil:
			p.create = append(p.create, o)
		case live.GetDeletionTimestamp() != nil:
			p.conflict(o, "is being deleted")
		case unfinished && p.restored(live), len(changedFields(o, live)) == 0:
			p.retain = append(p.retain, o)
		default:
			p.resolve(o, live, referenced[idOf(o)])
		}
	}
	if p.only == nil {
		p.checkLive(inBackup, resumed)
	}
}

// resolve plans the action for a saved object that differs from the live one.
func (p *plan) resolve(o, live *object, referenced bool) {
	difference := "differs from the backup in " + strings.Join(abridge(changedFields(o, live), maxFields), ", ")
	switch {
	case o.GetLabels()[settingstore.Label] != "":
		// The saved version may have a token that was revoked since.
		p.retain = append(p.retain, o)
		p.warn("%s, with the tokens, site entries and receivers of commands, %s, and is retained. "+
			"To restore the saved ones, delete it, and restore again; tokens that were revoked since the backup then work again", idOf(o), difference)
	case p.expendable(live):
		p.replace = append(p.replace, o)
	case o.GetName() == storage.KeySecret:
		p.conflict(o, difference)
	case p.only != nil && !p.only[idOf(o)]:
		p.retain = append(p.retain, o)
		p.warn("%s %s, and is retained", idOf(o), difference)
	case o.GroupVersionKind() == kindSecret && !referenced && p.only == nil:
		// Retain the live Secret. No saved object refers to it, and it is not the key of the add-on data store. So
		// it is either configuration of the new installation, or a newer release history of an Addon that exists
		// in the cluster.
		p.retain = append(p.retain, o)
		if addon := o.GetLabels()[storage.LabelHistory]; addon != "" {
			p.warn("the release history of Addon %s (%s) differs from the backup and is retained. "+
				"To restore the saved one, delete the Addon without uninstalling it, and restore again", addon, idOf(o))
		}
	default:
		p.conflict(o, difference)
	}
}

// expendable reports whether the live object can be replaced because nothing depends on it. Typically, such an
// object was generated by a fresh installation, or left behind by a deleted Addon or by the restore of another
// backup.
func (p *plan) expendable(live *object) bool {
	switch kind := live.GroupVersionKind(); {
	case kind == kindGitSync:
		return !slices.Contains(p.own, live)
	case live.GetLabels()[storage.LabelHistory] != "":
		return p.live[id{kind: kindAddon, name: live.GetLabels()[storage.LabelHistory]}] == nil
	case secretType(live) == storeType:
		return len(ofKind(p.own, kindAddon)) == 0
	}
	return len(p.own) == 0 && live.GetAnnotations()[annotationRestored] != ""
}

// checkLive records a conflict for each live object that the restore would harm, or whose presence suggests that
// this is the wrong cluster.
//
// A live object that is not in the backup is a conflict, unless it is a new member of a saved pool. That check is
// skipped if `resumed` is true, which means that an earlier restore created objects from this backup. Fairlead's
// workers may have created more objects since then.
func (p *plan) checkLive(inBackup map[id]bool, resumed bool) {
	for _, live := range p.own {
		switch cluster := kube.OriginOf(live).Cluster; {
		case !inBackup[idOf(live)] && !resumed && !p.poolContinues(live):
			p.conflict(live, "is not in the backup")
		case cluster == p.liveID && p.liveID != p.ClusterID:
			p.conflict(live, "has its instance under cluster ID "+cluster)
		}
	}
}

func (p *plan) conflict(o *object, why string) {
	p.conflicts = append(p.conflicts, idOf(o).String()+" "+why)
}

func (p *plan) warn(format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf(format, args...))
}

// restored reports whether the live object was created by an earlier restore of this backup.
func (p *plan) restored(live *object) bool {
	return live != nil && live.GetAnnotations()[annotationRestored] == p.id
}

// replacedByPool reports whether o is a pool member that has been deleted, or is being deleted, while its pool
// continues to exist.
func (p *plan) replacedByPool(o *object) bool {
	live := p.live[idOf(o)]
	return (live == nil || live.GetDeletionTimestamp() != nil) && p.poolContinues(o)
}

// poolContinues reports whether o is a Proxy whose saved pool exists in the cluster. The live pool must be the
// original (it has the saved UID), or one that an earlier restore of this backup created. With --only, any will do.
//
// In the first two cases, the live pool once had all its saved members, because a restore creates the members before their
// pool. If the members differ from the backup, the pool has changed them since, and the restore must not undo that.
func (p *plan) poolContinues(o *object) bool {
	pool := p.live[poolOf(o)]
	if pool == nil {
		return false
	}
	return p.only != nil || p.restored(pool) || pool.GetUID() != "" && slices.ContainsFunc(p.Objects, func(saved *object) bool { return saved.GetUID() == pool.GetUID() })
}

// cooldowns returns the saved cooldowns to start. The installation that the backup came from, or that has restored it,
// knows which bans have been cleared since. It gets none unless the user selects them.
func (p *plan) cooldowns() []proxyCooldowns {
	all := p.takesOver() || p.selects(partCooldowns)
	start := map[id]bool{}
	for _, o := range p.own {
		start[idOf(o)] = all && o.GetDeletionTimestamp() == nil
	}
	for _, o := range p.create {
		start[idOf(o)] = all || p.foreign
	}
	return slices.DeleteFunc(slices.Clone(p.Cooldowns), func(c proxyCooldowns) bool { return !start[id{kindProxy, c.Namespace, c.Name}] })
}

// changedFields returns the paths, never the values, at which the content of two objects differs.
func changedFields(a, b *object) (paths []string) {
	for _, field := range []string{"spec", "data", "binaryData"} {
		paths = append(paths, changedPaths(field, a.Object[field], b.Object[field])...)
	}
	return paths
}

func changedPaths(path string, a, b any) (paths []string) {
	if reflect.DeepEqual(a, b) {
		return nil
	}
	left, _ := a.(map[string]any)
	right, _ := b.(map[string]any)
	both := map[string]any{}
	maps.Copy(both, left)
	maps.Copy(both, right)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		paths = append(paths, changedPaths(path+"."+key, left[key], right[key])...)
	}
	if len(paths) == 0 {
		return []string{path}
	}
	return paths
}

// abridge truncates items to limit and appends "and N more".
func abridge(items []string, limit int) []string {
	if n := len(items) - limit; n > 0 {
		return append(items[:limit:limit], fmt.Sprintf("and %d more", n))
	}
	return items
}

// conflictError returns an error that lists the conflicts, or nil if there are none.
func (p *plan) conflictError() error {
	if len(p.conflicts) == 0 {
		return nil
	}
	remedy := `To undo an earlier restore, see "Undo a restore"`
	if p.liveID == p.ClusterID {
		remedy = `If they are right, select what you need with --only, or revert or delete what differs; see "Restore into the same cluster"`
	}
	return fmt.Errorf("the cluster has different live state, so nothing was written:\n  %s\n"+
		"Check the kubeconfig and the file. %s in docs/operations/backup.md", strings.Join(abridge(p.conflicts, maxConflicts), "\n  "), remedy)
}

// restoreFreeze freezes the add-ons as they were at the backup, unless the cluster has a freeze of its own.
func (p *plan) restoreFreeze(o, live *object) {
	if live != nil {
		p.retain = append(p.retain, o)
		return
	}
	p.create = append(p.create, o)
	p.warn("the add-ons were frozen at the time of the backup, and stay frozen until you run `fairlead unfreeze`")
}

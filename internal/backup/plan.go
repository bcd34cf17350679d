package backup

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/kube"
	"example.com/fairlead/internal/pkg/origin"
)

const (
	// annotationRestored holds the id of the backup that an object was created from.
	annotationRestored = "fairlead.example.com/restored-from"
	maxConflicts       = 20
)

// plan is the difference between a backup and a cluster.
type plan struct {
	*file
	// live holds Fairlead's objects, and the Secrets and ConfigMaps beside those of the backup.
	live map[id]*object
	// own are the live objects of Fairlead's kinds, except GitSyncs that manage no Addon.
	own []*object
	// liveID and takeover are those of the cluster.
	liveID   string
	takeover kube.Takeover
	// namespaces reports whether each namespace that the backup mentions exists.
	namespaces map[string]bool

	create, replace, retain []*object
	conflicts               []string
}

// newPlan reads the cluster and writes nothing.
func newPlan(ctx context.Context, c client.Reader, f *file) (*plan, error) {
	own, missing, err := listOwn(ctx, c)
	if err != nil {
		return nil, err
	}
	ids := make([]id, len(f.Objects))
	for i, o := range f.Objects {
		if ids[i] = idOf(o); slices.Contains(missing, ids[i].kind) {
			return nil, fmt.Errorf("the backup has %s, but the cluster lacks the CRD; install Fairlead with it first", ids[i])
		}
	}
	p := &plan{file: f}
	if p.live, err = listData(ctx, c, ids); err != nil {
		return nil, err
	}
	p.addOwn(own)
	if p.liveID, p.takeover, err = kube.ClusterID(ctx, c); err != nil {
		return nil, err
	}
	if err := p.readNamespaces(ctx, c); err != nil {
		return nil, err
	}
	p.compare()
	return p, nil
}

func (p *plan) addOwn(objects []*object) {
	inUse := map[string]bool{}
	for _, o := range objects { // Addons precede GitSyncs
		p.live[idOf(o)], inUse[o.GetLabels()[addons.LabelGitSync]] = o, true
		if o.GroupVersionKind() != kindGitSync || inUse[o.GetName()] {
			p.own = append(p.own, o)
		}
	}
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

// compare sorts the objects of the backup into the plan.
func (p *plan) compare() {
	referenced, inBackup, resumed := references(p.Objects, p.SystemNamespace), map[id]bool{}, false
	for _, o := range p.Objects {
		live := p.live[idOf(o)]
		inBackup[idOf(o)] = true
		resumed = resumed || slices.Contains(ownKinds, o.GroupVersionKind()) && p.restored(live)
		switch {
		case live == nil && !p.poolRestored(o):
			p.create = append(p.create, o)
		case live != nil && live.GetDeletionTimestamp() != nil:
			p.conflict(o, "is being deleted")
		case live == nil, p.restored(live), sameContent(o, live):
			p.retain = append(p.retain, o)
		default:
			p.resolve(o, live, referenced[idOf(o)])
		}
	}
	p.checkLive(inBackup, resumed)
}

// resolve decides about an object that differs from the live one.
func (p *plan) resolve(o, live *object, referenced bool) {
	switch {
	case p.expendable(live):
		p.replace = append(p.replace, o)
	case o.GroupVersionKind() == kindSecret && !referenced && o.GetName() != setstore.KeySecret:
		// A setting of the new installation, or the newer history of a live Addon.
		p.retain = append(p.retain, o)
	default:
		p.conflict(o, "differs from the backup")
	}
}

// expendable reports whether nothing depends on live: a fresh installation generated it, or the
// restore of another backup left it behind.
func (p *plan) expendable(live *object) bool {
	switch kind := live.GroupVersionKind(); {
	case kind == kindGitSync:
		return !slices.Contains(p.own, live)
	case secretType(live) == storeType:
		return len(ofKind(p.own, kindAddon)) == 0
	}
	return len(p.own) == 0 && live.GetAnnotations()[annotationRestored] != ""
}

// checkLive finds the live objects that the restore would harm, or that show that this is the
// wrong cluster. Once a restore has begun, workers may add objects.
func (p *plan) checkLive(inBackup map[id]bool, resumed bool) {
	for _, live := range p.own {
		switch cluster := origin.Of(live).Cluster; {
		case !inBackup[idOf(live)] && !resumed:
			p.conflict(live, "is not in the backup")
		case cluster == p.liveID && p.liveID != p.ClusterID:
			p.conflict(live, "has its instance under cluster ID "+cluster)
		}
	}
}

func (p *plan) conflict(o *object, why string) {
	p.conflicts = append(p.conflicts, idOf(o).String()+" "+why)
}

// restored reports whether an earlier run created live from this backup.
func (p *plan) restored(live *object) bool {
	return live != nil && live.GetAnnotations()[annotationRestored] == p.id
}

// poolRestored reports whether o belongs to a pool that an earlier run restored. That happens
// after its members, so a missing one has been deleted since.
func (p *plan) poolRestored(o *object) bool {
	return p.restored(p.live[id{kindPool, o.GetNamespace(), o.GetLabels()[crawl.LabelPool]}])
}

func sameContent(a, b *object) bool {
	return !slices.ContainsFunc([]string{"spec", "data", "binaryData"}, func(field string) bool {
		return !reflect.DeepEqual(a.Object[field], b.Object[field])
	})
}

// refusal returns an error if there are conflicts.
func (p *plan) refusal() error {
	if len(p.conflicts) == 0 {
		return nil
	}
	lines := p.conflicts
	if n := len(lines) - maxConflicts; n > 0 {
		lines = append(lines[:maxConflicts:maxConflicts], fmt.Sprintf("and %d more", n))
	}
	return fmt.Errorf("the cluster has different live state, so nothing was written:\n  %s\n"+
		"Check the kubeconfig and the file. To undo an earlier restore, see docs/backup.md", strings.Join(lines, "\n  "))
}

// String describes what apply will do.
func (p *plan) String() string {
	lines := []string{"create   " + count(p.create)}
	for _, o := range p.replace {
		lines = append(lines, "replace  "+idOf(o).String()+", which nothing uses")
	}
	if len(p.retain) > 0 {
		lines = append(lines, "retain   "+count(p.retain)+", which the cluster already has")
	}
	if p.liveID != p.ClusterID {
		lines = append(lines, "adopt    the instances of cluster "+p.ClusterID)
	}
	if len(p.Cooldowns) > 0 {
		lines = append(lines, fmt.Sprintf("start    the cooldowns of %d of the proxies", len(p.Cooldowns)))
	}
	for _, a := range ofKind(p.create, kindAddon) {
		if namespace := stringAt(a, "spec", "namespace"); !p.namespaces[namespace] {
			lines = append(lines, fmt.Sprintf("install  Addon %s again, with its install hooks and stored passwords: namespace %s does not exist. "+
				"To retain its data, restore its objects and volumes first", a.GetName(), namespace))
		}
	}
	return "  " + strings.Join(lines, "\n  ")
}

package timeline

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools"
)

// AnnotationScaledBy holds "<generation> <replicas> <caller>" on a ProxyPool. The API writes it in the same
// patch as spec.replicas. The generation and replica count identify that patch, so a later change is not
// attributed to the same caller.
const AnnotationScaledBy = "crawl.example.com/scaled-by"

// ScaledBy returns the value of AnnotationScaledBy for the patch that scales p.
func ScaledBy(p *crawl.ProxyPool, replicas int32, who string) string {
	return fmt.Sprintf("%d %d %s", p.Generation+1, replicas, who)
}

// AnnotationChangedBy holds "<generation> <caller>" on a ProxyPool. The API writes it together with the spec of
// that generation.
const AnnotationChangedBy = "crawl.example.com/changed-by"

// AnnotationDeletedBy names the caller for whom the API is deleting a ProxyPool.
const AnnotationDeletedBy = "crawl.example.com/deleted-by"

// AttributeChange records on p who causes its next generation.
func AttributeChange(p *crawl.ProxyPool, who string) {
	metav1.SetMetaDataAnnotation(&p.ObjectMeta, AnnotationChangedBy, fmt.Sprintf("%d %s", p.Generation+1, who))
}

// changedBy returns who changed the spec of old to that of p.
func changedBy(old, p *crawl.ProxyPool) string {
	by := p.Annotations[AnnotationChangedBy]
	if who, ok := strings.CutPrefix(by, fmt.Sprintf("%d ", p.Generation)); ok && by != old.Annotations[AnnotationChangedBy] {
		return who
	}
	return directUser
}

// poolChanges returns the timeline entry for a pool that was scaled or had its proxy list replaced. It ignores
// autoscaling, and downloads of list.url that do not shrink the pool, because no user requested them.
func poolChanges(old, p *crawl.ProxyPool, now time.Time) []api.Activity {
	e := api.Activity{Time: now, Kind: "ProxyPool", Namespace: p.Namespace, Name: p.Name, Who: directUser}
	var who string
	var credited bool
	entries := fmt.Sprintf(": from %d to %d entries", old.Status.DesiredReplicas, p.Status.DesiredReplicas)
	if l := p.Status.List; l != nil && l.Change != "" && old.Status.List != nil && l.Revision != old.Status.List.Revision {
		entries += "; " + l.Change
	}
	switch from := listRevision(old); {
	case p.Spec.Autoscale == nil && p.Size() != old.Size():
		e.Action, e.Message = api.ActionScale, fmt.Sprintf("scaled from %d to %d", old.Size(), p.Size())
		e.Who = changedBy(old, p)
		if by := p.Annotations[AnnotationScaledBy]; by != old.Annotations[AnnotationScaledBy] {
			who, credited = strings.CutPrefix(by, fmt.Sprintf("%d %d ", p.Generation, p.Size()))
		}
	case from != "" && listRevision(p) != "" && listRevision(p) != from:
		e.Action, e.Message = api.ActionImport, "list replaced"+entries
		who, credited = strings.CutPrefix(p.Annotations[pools.AnnotationImportedBy], from+" ")
	case old.Status.List != nil && p.Status.List != nil && p.Status.DesiredReplicas < old.Status.DesiredReplicas:
		e.Action, e.Message, e.Who = api.ActionImport, "list shrank"+entries, ""
	default:
		return nil
	}
	if credited {
		e.Who = who
	}
	return []api.Activity{e}
}

// poolEdit returns the timeline entry for a change to a pool's spec, other than its replicas.
func poolEdit(old, p *crawl.ProxyPool, now time.Time) []api.Activity {
	if old.Generation == p.Generation {
		return nil
	}
	before, after := old.Spec, p.Spec
	before.Replicas, after.Replicas = nil, nil
	// A spec can always be converted.
	from, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&before)
	to, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&after)
	changes := changedFields("spec", from, to)
	if len(changes) == 0 {
		return nil
	}
	return []api.Activity{{
		Time: now, Action: api.ActionEdit, Kind: "ProxyPool", Namespace: p.Namespace, Name: p.Name, Who: changedBy(old, p),
		Message: "changed " + strings.Join(changes, ", "),
	}}
}

// changedFields returns the paths at which two JSON values differ. It adds the values of numbers only, because text
// such as cloud-init data or a URL may hold a secret.
func changedFields(path string, from, to any) (changes []string) {
	if reflect.DeepEqual(from, to) {
		return nil
	}
	before, _ := from.(map[string]any)
	after, _ := to.(map[string]any)
	keys := slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after)))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		changes = append(changes, changedFields(path+"."+key, before[key], after[key])...)
	}
	if number, ok := to.(int64); ok {
		return []string{fmt.Sprintf("%s to %d", path, number)}
	}
	if len(changes) == 0 && to == nil {
		return []string{path + " (removed)"}
	}
	if len(changes) == 0 {
		return []string{path}
	}
	return changes
}

// listRevision returns the revision of the proxy list that the pool last applied. It returns "" if the pool does
// not read its list from a Secret, or has not applied one yet.
func listRevision(p *crawl.ProxyPool) string {
	if p.ListSecretName() == "" || p.DownloadsList() || p.Status.List == nil {
		return ""
	}
	return p.Status.List.Revision
}

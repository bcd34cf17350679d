package pools

import (
	"cmp"
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

// AnnotationCurrentRules marks a list's Secret with the name of the pool for which an import has previewed it by
// CurrentRules. The mark is on the Secret, so that the list and its rules change in one write.
const AnnotationCurrentRules = "crawl.example.com/current-rules-for"

// annotationRestored is set by `fairlead restore`, which creates a pool without its finalizer, origin and status.
const annotationRestored = "fairlead.example.com/restored-from"

// Rules is the version of the rules by which a list is read, as status.list.rules records it.
type Rules string

// CurrentRules are those of every pool that was created, imported or edited after release 0.12.0.
const CurrentRules Rules = "2"

// RulesOf returns the rules of a pool that has a list. secret holds its list or link, and may be nil.
//
// A pool that was reconciled without a record is from an earlier release. Its record has a digest of spec.list, so an
// edit invalidates it. The result is only right for a new pool if the first reconcile records it with the finalizer.
func RulesOf(pool *crawl.ProxyPool, secret *corev1.Secret) Rules {
	// Excluding one member must not change how the others are read.
	list := *pool.Spec.List
	list.Exclude = nil

	spec, _ := json.Marshal(list) // cannot fail for this type
	legacy := "1/" + MemberHash(append(spec, pool.Name...))

	restored := kube.IsRestored(pool) || pool.Annotations[annotationRestored] != ""
	reconciled := restored || pool.Status.ObservedGeneration > 0 || slices.Contains(pool.Finalizers, crawl.PoolFinalizer)
	imported := secret != nil && secret.Annotations[AnnotationCurrentRules] == pool.Name
	records := []string{pool.Annotations[crawl.AnnotationListRules], cmp.Or(pool.Status.List, &crawl.PoolListStatus{}).Rules}
	superseded := slices.ContainsFunc(records, func(record string) bool { return record != "" && record != legacy })

	if !reconciled || imported || superseded {
		return CurrentRules
	}

	return Rules(legacy)
}

// Parse parses a pool's list.
func (r Rules) Parse(data []byte, spec *crawl.PoolListSource) (*proxylist.List, error) {
	if r == CurrentRules {
		return proxylist.Parse(data, string(spec.Scheme), spec.Format)
	}

	return proxylist.ParseLegacy(data, string(spec.Scheme), spec.Format)
}

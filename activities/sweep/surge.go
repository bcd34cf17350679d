package sweep

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/temporal/wire"
)

// A Proxy replaces its instance by deleting it first. This file lets a pool replace an expired member with a new one instead.

// +kubebuilder:rbac:groups=crawl.example.com,resources=proxypools,verbs=get

// startsSuccessorFirst reports whether the pool of an expired Proxy replaces it with a new member. The pool must set
// maxSurge, because the extra instance is billed.
func (p *Provider) startsSuccessorFirst(ctx context.Context, v view, proxy *crawl.Proxy) (bool, error) {
	// A static address passes only to the next instance of the same Proxy.
	hasStaticAddress := proxy.Spec.GCP != nil && proxy.Spec.GCP.Address == "static"

	// The expired instance may hold the capacity that its successor needs.
	lacksCapacity := slices.ContainsFunc(v.managed(), func(m *crawl.Proxy) bool { return poolOf(m) == poolOf(proxy) && waitsForCapacity(m) })

	if poolOf(proxy).Name == "" || hasStaticAddress || lacksCapacity {
		return false, nil
	}

	var pool crawl.ProxyPool
	if err := p.Live.Get(ctx, poolOf(proxy), &pool); err != nil {
		return false, client.IgnoreNotFound(err)
	}

	// The CRD has validated the value.
	surge, _ := intstr.GetScaledValueFromIntOrPercent(intstr.ValueOrDefault(pool.Spec.MaxSurge, intstr.FromInt32(0)), int(pool.Size()), true)

	return surge > 0 && metav1.IsControlledBy(proxy, &pool) && v.canAddMember(&pool, proxy), nil
}

// canAddMember reports whether pool can create a successor of its member p.
func (v view) canAddMember(pool *crawl.ProxyPool, p *crawl.Proxy) bool {
	reason := cmp.Or(meta.FindStatusCondition(pool.Status.Conditions, crawl.ConditionReady), &metav1.Condition{}).Reason

	// The failing members of a new template use up the surge.
	hasNewTemplate := slices.ContainsFunc(v.proxies, func(m crawl.Proxy) bool {
		return poolOf(&m) == poolOf(p) && m.Labels[crawl.LabelPoolRevision] != p.Labels[crawl.LabelPoolRevision]
	})
	stalled := hasNewTemplate && reason == crawl.ReasonRolloutStalled

	return !stalled && reason != crawl.ReasonWriteFailed && !unreadable.Is(pool)
}

// markExpired sets crawl.AnnotationExpired. It returns a conflict if the Proxy has changed.
func (p *Provider) markExpired(ctx context.Context, proxy *crawl.Proxy, entry *crawl.InstanceRecord) error {
	marked := proxy.DeepCopy()
	metav1.SetMetaDataAnnotation(&marked.ObjectMeta, crawl.AnnotationExpired, strconv.FormatInt(entry.Incarnation, 10))

	return p.Live.Patch(ctx, marked, client.MergeFromWithOptions(proxy, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
}

// awaitsSuccessor reports whether p has expired, and is still in service.
func awaitsSuccessor(p *crawl.Proxy) bool {
	return p.Expired() && !p.Retired() && p.DeletionTimestamp.IsZero()
}

func waitsForCapacity(p *crawl.Proxy) bool {
	c := p.Status.Condition(crawl.ConditionProvisioned)

	return c != nil && !p.Retired() && (c.Reason == wire.ReasonQuota || c.Reason == wire.ReasonNoCapacity)
}

// poolOf returns the key of p's pool. Its name is empty if p has none.
func poolOf(p *crawl.Proxy) types.NamespacedName {
	return types.NamespacedName{Namespace: p.Namespace, Name: p.Labels[crawl.LabelPool]}
}

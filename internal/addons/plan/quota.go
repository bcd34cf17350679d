package plan

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// amounts holds quantities by the names that a ResourceQuota uses.
type amounts map[string]resource.Quantity

// quotaMessage matches the API server's refusal. It names only the first exceeded quota.
var quotaMessage = regexp.MustCompile(`exceeded quota: (\S+), requested: (\S+), used: (\S+), limited: (\S+)`)

// checkQuota returns an error if a ResourceQuota would still refuse t after the objects in `deleted` are gone. A dry
// run cannot show that, because they still count. refusal is the error of that dry run, or nil.
func (s *session) checkQuota(ctx context.Context, t *target, refusal error, deleted []*unstructured.Unstructured) error {
	if refusal == nil || !strings.Contains(refusal.Error(), quotaExceeded) {
		return nil
	}
	mapping, err := s.Mapper.RESTMapping(t.id.GroupKind)
	if err != nil {
		return err
	}
	kind, freed := mapping.Resource.GroupResource(), amounts{}
	for _, o := range deleted {
		freed.add(usageOf(kind, o))
	}
	m := quotaMessage.FindStringSubmatch(refusal.Error())
	if m == nil {
		return refusal
	}
	if err := fits(m[1], parseAmounts(m[2]), parseAmounts(m[3]), parseAmounts(m[4]), freed); err != nil {
		return err
	}
	if t.live != nil && !slices.Contains(deleted, t.live) { // an update is charged only the difference
		freed.add(usageOf(kind, t.live))
	}
	return s.checkOtherQuotas(ctx, t.id.Namespace, usageOf(kind, t.Unstructured), freed)
}

// checkOtherQuotas covers the quotas that the API server did not reach. It skips those with scopes, and all of them
// if the add-on may not list them.
func (s *session) checkOtherQuotas(ctx context.Context, namespace string, requested, freed amounts) error {
	list, err := s.Client.Resource(corev1.SchemeGroupVersion.WithResource("resourcequotas")).Namespace(namespace).List(ctx, metav1.ListOptions{})
	if apierrors.IsForbidden(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list the ResourceQuotas: %w", err)
	}
	for _, item := range list.Items {
		var q corev1.ResourceQuota
		if runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &q) != nil || len(q.Spec.Scopes) > 0 || q.Spec.ScopeSelector != nil {
			continue
		}
		if err := fits(q.Name, requested, prefixed("", q.Status.Used), prefixed("", q.Status.Hard), freed); err != nil {
			return err
		}
	}
	return nil
}

func fits(quota string, requested, used, limited, freed amounts) error {
	for _, name := range slices.Sorted(maps.Keys(limited)) {
		wanted, limit, total := requested[name], limited[name], used[name].DeepCopy()
		total.Add(wanted)
		total.Sub(freed[name])
		if !wanted.IsZero() && total.Cmp(limit) > 0 {
			return fmt.Errorf("exceeded quota: %s allows %s=%s, and this change needs %s even after the old object is deleted", quota, name, &limit, &total)
		}
	}
	return nil
}

// usageOf returns what an object counts against a quota. It omits defaults that a LimitRange would add.
func usageOf(kind schema.GroupResource, o *unstructured.Unstructured) amounts {
	count := func(n int) resource.Quantity { return *resource.NewQuantity(int64(n), resource.DecimalSI) }
	usage := amounts{"count/" + kind.String(): count(1), kind.String(): count(1)}
	var service corev1.Service
	var pod corev1.Pod
	switch convert := runtime.DefaultUnstructuredConverter.FromUnstructured; {
	case kind.String() == "services" && convert(o.Object, &service) == nil:
		ports := service.Spec.Ports
		if allocates := service.Spec.AllocateLoadBalancerNodePorts; allocates != nil && !*allocates {
			ports = slices.DeleteFunc(ports, func(p corev1.ServicePort) bool { return p.NodePort == 0 })
		}
		switch service.Spec.Type {
		case corev1.ServiceTypeLoadBalancer:
			usage.add(amounts{"services.loadbalancers": count(1), "services.nodeports": count(len(ports))})
		case corev1.ServiceTypeNodePort:
			usage["services.nodeports"] = count(len(ports))
		}
	case kind.String() == "pods" && convert(o.Object, &pod) == nil:
		if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			return amounts{"count/pods": count(1)}
		}
		usage.add(podUsage(&pod.Spec))
	}
	return usage
}

// podUsage returns the sum of the containers, or the largest init container where that is more.
func podUsage(spec *corev1.PodSpec) amounts {
	sum, largest := amounts{}, amounts{}
	for i, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		own := prefixed("", c.Resources.Requests)
		own.add(prefixed("requests.", c.Resources.Requests))
		own.add(prefixed("limits.", c.Resources.Limits))
		if isSidecar := c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways; isSidecar || i >= len(spec.InitContainers) {
			sum.add(own)
		} else {
			largest.raise(own)
		}
	}
	sum.raise(largest)
	return sum
}

func (a amounts) add(other amounts) {
	for name, q := range other {
		sum := a[name].DeepCopy()
		sum.Add(q)
		a[name] = sum
	}
}

func (a amounts) raise(other amounts) {
	for name, q := range other {
		if q.Cmp(a[name]) > 0 {
			a[name] = q
		}
	}
}

func prefixed(prefix string, list corev1.ResourceList) amounts {
	out := amounts{}
	for name, q := range list {
		out[prefix+string(name)] = q
	}
	return out
}

// parseAmounts parses text such as limits.cpu=2,pods=1.
func parseAmounts(text string) amounts {
	out := amounts{}
	for pair := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(pair, "=")
		out[name], _ = resource.ParseQuantity(value) // the API server printed it
	}
	return out
}

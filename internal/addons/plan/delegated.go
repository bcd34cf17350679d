package plan

import (
	"context"
	"fmt"
	"maps"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
)

// autoscalers is the HorizontalPodAutoscaler resource, in the version that every supported cluster serves.
var autoscalers = schema.GroupVersionResource{Group: "autoscaling", Version: "v2", Resource: "horizontalpodautoscalers"}

// pageSize is the number of objects per list request.
const pageSize = 500

var replicasField = pointer{"spec", "replicas"}

// injectors are annotations that ask another program to write a CA bundle.
var injectors = []string{
	"cert-manager.io/inject-ca-from",
	"cert-manager.io/inject-ca-from-secret",
	"cert-manager.io/inject-apiserver-ca",
	"service.beta.openshift.io/inject-cabundle",
}

// delegatedFields returns the fields of t that other controllers are meant to write, even if the add-on renders a
// value for them: autoscaled replicas, a ClusterRole's aggregated rules and injected CA bundles. Fields that the
// add-on does not render need not be listed, because server-side apply preserves other managers' fields.
func (s *session) delegatedFields(t *target) []pointer {
	var out []pointer
	if s.scaled[t.id] {
		out = append(out, replicasField)
	}
	content := t.Object.Object
	if _, aggregated := content["aggregationRule"]; aggregated && t.id.GroupKind == clusterRoleKind {
		out = append(out, pointer{"rules"})
	}
	if injected(t.GetAnnotations()) {
		out = append(out,
			pointer{"spec", "caBundle"},
			pointer{"spec", "conversion", "webhook", "clientConfig", "caBundle"})
		hooks, _ := content["webhooks"].([]any)
		for i := range hooks {
			out = append(out, pointer{"webhooks", strconv.Itoa(i), "clientConfig", "caBundle"})
		}
	}
	return out
}

func injected(annotations map[string]string) bool {
	for _, name := range injectors {
		if _, ok := annotations[name]; ok {
			return true
		}
	}
	return false
}

// autoscaled returns the objects whose replicas are controlled by an autoscaler. The autoscaler may be among the
// add-on's rendered objects, or already in the cluster. Live autoscalers are listed only in the namespaces where
// the apply may change an object's replicas.
func (s *session) autoscaled(ctx context.Context) (map[manifest.ID]bool, error) {
	out := maps.Clone(s.index.scaled)
	namespaces := map[string]bool{}
	for _, t := range s.targets {
		if !out[t.id] && t.rescales() {
			namespaces[t.id.Namespace] = true
		}
	}
	for namespace := range namespaces {
		if err := s.listAutoscalers(ctx, namespace, out); err != nil {
			return nil, fmt.Errorf("list the HorizontalPodAutoscalers of namespace %s: %w", namespace, err)
		}
	}
	return out, nil
}

// rescales reports whether applying t may change the live object's spec.replicas. There are two cases:
//   - The add-on renders the field.
//   - The add-on omits the field, but an earlier apply set it. Applying t may then reset it to its default.
func (t *target) rescales() bool {
	if t.live == nil {
		return false
	}
	_, rendered := replicasField.get(t.Object.Object)
	_, has := replicasField.get(t.live.Object)
	return rendered || has && ownedAt(t.live, replicasField)
}

func (p Planner) listAutoscalers(ctx context.Context, namespace string, out map[manifest.ID]bool) error {
	// A confined add-on need not be able to list autoscalers: it learns only which of its own objects they scale.
	ctx = account.Unconfined(ctx)
	page := metav1.ListOptions{Limit: pageSize}
	for {
		list, err := p.Client.Resource(autoscalers).Namespace(namespace).List(ctx, page)
		if err != nil {
			return err
		}
		for i := range list.Items {
			recordScaleTarget(out, &list.Items[i])
		}
		if page.Continue = list.GetContinue(); page.Continue == "" {
			return nil
		}
	}
}

func recordScaleTarget(out map[manifest.ID]bool, autoscaler *unstructured.Unstructured) {
	ref, _, _ := unstructured.NestedStringMap(autoscaler.Object, "spec", "scaleTargetRef")
	version, err := schema.ParseGroupVersion(ref["apiVersion"])
	if err != nil {
		return
	}
	out[manifest.ID{
		GroupKind: schema.GroupKind{Group: version.Group, Kind: ref["kind"]},
		Namespace: autoscaler.GetNamespace(), Name: ref["name"],
	}] = true
}

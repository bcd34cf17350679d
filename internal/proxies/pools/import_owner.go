package pools

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// annotationImportedFor names the pool for which an import last wrote a Secret.
const annotationImportedFor = "crawl.example.com/imported-for"

// ownerMarks are the labels and annotations with which deployment tools mark their objects.
var ownerMarks = []struct{ key, owner string }{
	{"rendimiento.ai/addon", "the add-on"},
	{"kustomize.toolkit.fluxcd.io/name", "the Flux Kustomization"},
	{"argocd.argoproj.io/tracking-id", "the Argo CD application"},
	{"meta.helm.sh/release-name", "the Helm release"},
	{"app.kubernetes.io/managed-by", "the tool"},
}

// Owner describes the tool or object that manages o and would undo a change, or returns "". kubectl is not an owner.
func Owner(o metav1.Object) string {
	for _, mark := range ownerMarks {
		for _, marks := range []map[string]string{o.GetLabels(), o.GetAnnotations()} {
			if name, _, _ := strings.Cut(marks[mark.key], ":"); name != "" {
				return mark.owner + " " + name
			}
		}
	}
	if ref := metav1.GetControllerOf(o); ref != nil {
		return "the " + ref.Kind + " " + ref.Name
	}
	for _, m := range o.GetManagedFields() {
		applies := m.Operation == metav1.ManagedFieldsOperationApply && m.Subresource == "" && !strings.HasPrefix(m.Manager, "kubectl")
		if applies || strings.HasPrefix(m.Manager, "argocd") {
			return "the tool " + m.Manager
		}
	}
	return ""
}

// OwnerWarning returns a warning if a pool has an Owner, or "".
func OwnerWarning(pool *crawl.ProxyPool) string {
	if owner := Owner(pool); owner != "" {
		return owner + " manages this pool, and may undo the change"
	}
	return ""
}

// OnlyImported reports whether a pool's list Secret holds nothing but what an import stored for that pool.
func OnlyImported(pool *crawl.ProxyPool, secret *corev1.Secret) bool {
	keys := 1
	if secret.Annotations[annotationLogin] != "" {
		keys += 2 // the user name and the password
	}

	if _, ok := secret.Data[pool.Spec.List.SecretRef.Key]; !ok || len(secret.Data) > keys || Owner(secret) != "" {
		return false
	}
	if name, ok := secret.Annotations[annotationImportedFor]; ok {
		return name == pool.Name
	}
	// Version 0.5.0 did not mark its Secrets, but Kubernetes recorded which programs wrote them.
	foreign := func(m metav1.ManagedFieldsEntry) bool { return !strings.HasPrefix(m.Manager, "fairlead") }
	return secret.Name == pool.Name+"-list" && len(secret.ManagedFields) > 0 && !slices.ContainsFunc(secret.ManagedFields, foreign)
}

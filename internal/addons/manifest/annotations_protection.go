package manifest

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// protections lists the annotations that stop each tool from deleting a live object, in order of preference.
// Many manifests set sync-options themselves, and Argo CD would overwrite the value. It also honours Helm's policy.
var protections = map[addons.GitOpsTool][]string{
	addons.ToolArgoCD: {argoOptions + "=Prune=false,Delete=false", helmKeep + "=keep"},
	addons.ToolFlux:   {fluxPrune + "=disabled"},
}

// Protection returns the annotation, as KEY=VALUE, that stops tool from deleting an object. It never replaces an
// annotation that the user set, in the manifest or in the cluster, and returns "" if no other is available.
// The parameter live holds the annotations of the live object.
func Protection(tool addons.GitOpsTool, rendered metav1.Object, live map[string]string) string {
	for _, protection := range protections[tool] {
		key, _, _ := strings.Cut(protection, "=")
		if len(annotationValues(rendered, key)) == 0 && (live[key] == "" || key == ProtectionKey(live)) {
			return protection
		}
	}
	return ""
}

// ProtectionKey returns the key of the annotation that Fairlead added as a protection. It returns "" if there is
// none, or if a user has since changed its value.
func ProtectionKey(annotations map[string]string) string {
	key, value, _ := strings.Cut(annotations[addons.AnnotationProtection], "=")
	if annotations[key] != value {
		return ""
	}
	return key
}

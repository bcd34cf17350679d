package v1alpha1

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// GitOpsTool is a tool from which an add-on can adopt objects.
//
// +kubebuilder:validation:Enum=ArgoCD;Flux
type GitOpsTool string

// The GitOps tools.
const (
	ToolArgoCD GitOpsTool = "ArgoCD"
	ToolFlux   GitOpsTool = "Flux"
)

const (
	// AnnotationProtection on an applied object repeats, as KEY=VALUE, the annotation that spec.protectFrom added.
	// Fairlead ignores that annotation when it prunes or uninstalls.
	AnnotationProtection = "rendimiento.ai/protection"
	// AnnotationAcknowledged on an Addon is an RFC 3339 time. It removes the entries of status.recreated up to
	// that time.
	AnnotationAcknowledged = "rendimiento.ai/acknowledged"
)

// RecreatedObject is an applied object that something other than Fairlead deleted, and that now has a new UID.
type RecreatedObject struct {
	// object is the kind, namespace and name, such as "Secret shop/login".
	// +kubebuilder:validation:MaxLength=512
	// +required
	Object string `json:"object"`
	// holdsData is true for a PersistentVolumeClaim, PersistentVolume, Secret, Namespace or
	// CustomResourceDefinition. The source cannot restore what such an object held.
	// +optional
	HoldsData bool `json:"holdsData,omitempty"`
	// at is when the new UID was recorded.
	// +required
	At metav1.Time `json:"at"`
}

// Equal reports whether both entries record the same loss.
func (r RecreatedObject) Equal(other RecreatedObject) bool {
	return r.Object == other.Object && r.At.Equal(&other.At)
}

// DataLossWarning names the recreated objects that held data. It returns "" if there are none.
func (a *Addon) DataLossWarning() string {
	var names []string
	for _, r := range a.Status.Recreated {
		if r.HoldsData {
			names = append(names, r.Object)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("deleted outside Fairlead and recreated, so data may be lost: %s; check or restore the data, then run: %s",
		strings.Join(names, ", "), a.AcknowledgeCommand())
}

// AcknowledgeCommand returns the command that clears the current entries of status.recreated.
func (a *Addon) AcknowledgeCommand() string {
	var newest time.Time
	for _, r := range a.Status.Recreated {
		if r.At.After(newest) {
			newest = r.At.Time
		}
	}
	return fmt.Sprintf("kubectl annotate --overwrite addons.%s %s %s=%s", GroupVersion.Group, a.Name, AnnotationAcknowledged, newest.UTC().Format(time.RFC3339))
}

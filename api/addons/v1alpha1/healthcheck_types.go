package v1alpha1

// HealthCheck decides the health of a kind of object with CEL expressions, as an entry of Flux's healthCheckExprs
// does. The expressions are evaluated in the order inProgress, failed, current, and the first that is true decides.
type HealthCheck struct {
	// apiVersion names the API group of the objects, such as cert-manager.io/v1. The version is ignored.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	// +required
	APIVersion string `json:"apiVersion"`
	// kind is the kind of the objects. Without it, the check covers the kinds of the group that have no check of
	// their own.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Kind string `json:"kind,omitempty"`
	// current is true for a healthy object.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	// +required
	Current string `json:"current"`
	// inProgress is true for an object that is still being reconciled.
	// +kubebuilder:validation:MaxLength=4096
	// +optional
	InProgress string `json:"inProgress,omitempty"`
	// failed is true for an object that has failed.
	// +kubebuilder:validation:MaxLength=4096
	// +optional
	Failed string `json:"failed,omitempty"`
}

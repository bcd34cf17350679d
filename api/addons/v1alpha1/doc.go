// Package v1alpha1 defines the API types of the rendimiento.ai group.
//
// Start at AddonSpec in addon_types.go, or at gitsync_types.go. The files named *_types.go define the CRDs, and their
// comments become docs/reference. The others hold methods and well-known names.
//
// +kubebuilder:object:generate=true
// +groupName=rendimiento.ai
package v1alpha1

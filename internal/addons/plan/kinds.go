package plan

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/manifest"
)

// Kinds that need special handling.
var (
	apiServiceKind   = schema.GroupKind{Group: "apiregistration.k8s.io", Kind: "APIService"}
	namespaceKind    = schema.GroupKind{Kind: "Namespace"}
	secretKind       = schema.GroupKind{Kind: "Secret"}
	serviceKind      = schema.GroupKind{Kind: "Service"}
	claimKind        = schema.GroupKind{Kind: "PersistentVolumeClaim"}
	volumeKind       = schema.GroupKind{Kind: "PersistentVolume"}
	storageClassKind = schema.GroupKind{Group: "storage.k8s.io", Kind: "StorageClass"}
	clusterRoleKind  = schema.GroupKind{Group: "rbac.authorization.k8s.io", Kind: "ClusterRole"}
	jobKind          = schema.GroupKind{Group: "batch", Kind: "Job"}
	autoscalerKind   = schema.GroupKind{Group: "autoscaling", Kind: "HorizontalPodAutoscaler"}
)

// NeverDeleted reports whether objects of the kind are never pruned, because deleting one affects other objects
// or data.
func NeverDeleted(k schema.GroupKind) bool {
	return holdsData(k) || k == storageClassKind
}

// holdsData reports whether recreating an object of the kind would lose data.
func holdsData(k schema.GroupKind) bool {
	switch k {
	case namespaceKind, claimKind, volumeKind:
		return true
	}
	return manifest.IsDefinition(k)
}

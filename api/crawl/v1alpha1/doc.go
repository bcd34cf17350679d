// Package v1alpha1 defines the API types of the crawl.example.com group.
//
// Start at ProxySpec in proxy_types.go, or at pool_types.go. Their comments become docs/reference. names.go has the
// labels, annotations and other well-known names.
//
// +kubebuilder:object:generate=true
// +groupName=crawl.example.com
package v1alpha1

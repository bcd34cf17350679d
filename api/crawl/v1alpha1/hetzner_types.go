package v1alpha1

// HetznerSettings are settings of providers of type hetzner. All are optional.
type HetznerSettings struct {
	// locations lists locations, such as fsn1, in order of preference. The next one is tried when one is out of
	// capacity. Defaults to the provider's locations.
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=63
	// +listType=atomic
	// +optional
	Locations []string `json:"locations,omitempty"`
	// serverType is the server type, such as cx23. By default, each new server gets the cheapest type that is
	// available in its location.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	ServerType string `json:"serverType,omitempty"`
	// image is the name of a system image, such as ubuntu-24.04, or the ID of a snapshot. By default, each new
	// server gets the latest Debian release. A newer release replaces no server.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Image string `json:"image,omitempty"`
}

package v1alpha1

// EC2Settings are settings of providers of type ec2. All are optional.
type EC2Settings struct {
	// zones lists availability zones of the provider's region in order of preference, such as eu-west-1a. The
	// next zone is tried when one is out of capacity. By default, every zone that has a subnet is used.
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=63
	// +listType=atomic
	// +optional
	Zones []string `json:"zones,omitempty"`
	// instanceType is the instance type. Defaults to t3.micro.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	InstanceType string `json:"instanceType,omitempty"`
	// image is the ID of an AMI with cloud-init, such as ami-0123456789abcdef0. By default, each new instance
	// gets the latest official Debian image for its architecture. A newer image replaces no instance.
	// +kubebuilder:validation:Pattern=`^ami-[0-9a-f]{8,17}$`
	// +kubebuilder:validation:MaxLength=21
	// +optional
	Image string `json:"image,omitempty"`
	// diskSizeGB is the size of the root volume, in GiB. Defaults to the size of the image.
	// +kubebuilder:validation:Minimum=1
	// +optional
	DiskSizeGB int64 `json:"diskSizeGB,omitempty"`
	// spot requests a Spot Instance. After an interruption notice, the proxy is drained and replaced.
	// +optional
	Spot bool `json:"spot,omitempty"`
	// onDemandFallback launches an On-Demand Instance if spot is set and the zone has no Spot capacity or quota.
	// The proxy's next replacement tries Spot again.
	// +optional
	OnDemandFallback bool `json:"onDemandFallback,omitempty"`
}

package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Proxy is an egress proxy: either an instance that Fairlead creates and manages
// (Managed), or an existing endpoint (External).
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=px,categories=fairlead
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Provider",type=string,JSONPath=`.spec.provider`
// +kubebuilder:printcolumn:name="IP",type=string,JSONPath=`.status.ip`
// +kubebuilder:printcolumn:name="Latency",type=integer,JSONPath=`.status.latencyMillis`,description="Last reported probe latency in milliseconds"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Exit IP",type=string,JSONPath=`.status.exitIP`,priority=1
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.status) || !has(oldSelf.status.sequence) || (has(self.status) && has(self.status.sequence) && self.status.sequence >= oldSelf.status.sequence)",message="status.sequence may not go backwards: the stored status is newer; read the object again"
type Proxy struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the proxy.
	// +required
	Spec ProxySpec `json:"spec"`
	// status is the observed state of the proxy.
	// The default makes Flux and Helm wait for the first reconcile.
	// +kubebuilder:default={observedGeneration: 0}
	// +optional
	Status ProxyStatus `json:"status,omitempty"`
}

// ProxyList is a list of Proxy objects.
//
// +kubebuilder:object:root=true
type ProxyList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Proxy `json:"items"`
}

// Mode specifies who runs the proxy.
//
// +kubebuilder:validation:Enum=Managed;External
type Mode string

// The modes of a Proxy.
const (
	// ModeManaged proxies are created, watched, replaced and deleted by Fairlead.
	ModeManaged Mode = "Managed"
	// ModeExternal proxies are only probed and leased.
	ModeExternal Mode = "External"
)

// ProxySpec is the desired state of a Proxy.
//
// +kubebuilder:validation:XValidation:rule="self.mode != 'External' || has(self.endpoint)",message="mode External needs endpoint: set endpoint.host and endpoint.port"
// +kubebuilder:validation:XValidation:rule="self.mode != 'Managed' || (has(self.provider) && size(self.provider) > 0)",message="mode Managed needs provider: set it to a name from the providers file"
// +kubebuilder:validation:XValidation:rule="self.mode != 'Managed' || !has(self.endpoint)",message="endpoint is for mode External only: a Managed proxy's address comes from its provider"
// +kubebuilder:validation:XValidation:rule="self.mode != 'External' || !(has(self.provider) || has(self.cloudInit) || has(self.kubernetes) || has(self.gcp) || has(self.kvm) || has(self.ec2) || has(self.hetzner))",message="provider, cloudInit, kubernetes, gcp, kvm, ec2 and hetzner are for mode Managed only: nothing is created for an External proxy"
// +kubebuilder:validation:XValidation:rule="(has(self.kubernetes) ? 1 : 0) + (has(self.gcp) ? 1 : 0) + (has(self.kvm) ? 1 : 0) + (has(self.ec2) ? 1 : 0) + (has(self.hetzner) ? 1 : 0) <= 1",message="set only one of kubernetes, gcp, kvm, ec2 and hetzner: the block that belongs to the provider"
type ProxySpec struct {
	// mode is Managed if Fairlead runs the instance, or External for an existing proxy.
	// +kubebuilder:default=Managed
	// +optional
	Mode Mode `json:"mode,omitempty"`

	// provider is the name of a provider in the providers file. Required for Managed.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Provider string `json:"provider,omitempty"`

	// endpoint is the address of the proxy. Required for External.
	// +optional
	Endpoint *Endpoint `json:"endpoint,omitempty"`

	// port is the TCP port that a Managed proxy listens on.
	// +kubebuilder:default=3128
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	// +optional
	Port int32 `json:"port,omitempty"`

	// authSecretRef names a Secret in the same namespace that holds the proxy's login in
	// the keys username and password. The Secret must have the label
	// crawl.example.com/cloud-init: "true".
	// +optional
	AuthSecretRef *LocalSecretRef `json:"authSecretRef,omitempty"`

	// attributes are key-value pairs that lease selectors match, such as region: eu.
	// +kubebuilder:validation:MaxProperties=32
	// +optional
	Attributes map[string]string `json:"attributes,omitempty"`

	// maxLeases is the maximum number of concurrent leases.
	// +kubebuilder:default=10
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100000
	// +optional
	MaxLeases int32 `json:"maxLeases,omitempty"`

	// rotating declares that each connection to the proxy has a different exit address, as with residential
	// proxy vendors. Bans and rate limits then cause no cooldown, and the login may contain placeholders such
	// as {session} and {country}.
	// +optional
	Rotating bool `json:"rotating,omitempty"`

	// cloudInit is the user data for providers of type gcp, kvm, ec2 and hetzner. By default, Squid is
	// installed. Changing it replaces the instance.
	// +optional
	CloudInit *CloudInit `json:"cloudInit,omitempty"`

	// kubernetes configures the pod, for providers of type kubernetes.
	// +optional
	Kubernetes *KubernetesSettings `json:"kubernetes,omitempty"`

	// gcp configures the VM, for providers of type gcp.
	// +optional
	GCP *GCPSettings `json:"gcp,omitempty"`

	// kvm configures the VM, for providers of type kvm.
	// +optional
	KVM *KVMSettings `json:"kvm,omitempty"`

	// ec2 configures the VM, for providers of type ec2.
	// +optional
	EC2 *EC2Settings `json:"ec2,omitempty"`

	// hetzner configures the server, for providers of type hetzner.
	// +optional
	Hetzner *HetznerSettings `json:"hetzner,omitempty"`

	// healthCheck configures the probes that are sent through the proxy.
	// +optional
	HealthCheck *HealthCheck `json:"healthCheck,omitempty"`

	// replacement configures automatic replacement and draining of the instance.
	// +optional
	Replacement *Replacement `json:"replacement,omitempty"`
}

// Scheme is the protocol that clients use to connect to a proxy.
//
// +kubebuilder:validation:Enum=http;https;socks5
type Scheme string

// The supported proxy protocols.
const (
	SchemeHTTP   Scheme = "http"
	SchemeHTTPS  Scheme = "https"
	SchemeSOCKS5 Scheme = "socks5"
)

// Endpoint is the address of an External proxy.
type Endpoint struct {
	// host is a DNS name or an IP address, without a scheme, port or brackets.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9.:_-]+$`
	// +kubebuilder:validation:XValidation:rule="!self.matches('^[^:]*:[^:]*$|[/@]') && !self.startsWith('[')",message="endpoint.host must not contain a port, scheme, login or brackets: use endpoint.port, endpoint.scheme and authSecretRef"
	// +required
	Host string `json:"host"`
	// port is the TCP port.
	// +kubebuilder:default=3128
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	// +optional
	Port int32 `json:"port,omitempty"`
	// scheme is the proxy protocol: http, https or socks5.
	// +kubebuilder:default=http
	// +optional
	Scheme Scheme `json:"scheme,omitempty"`
}

// LocalSecretRef names a Secret in the object's own namespace.
type LocalSecretRef struct {
	// name is the name of the Secret.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +required
	Name string `json:"name"`
}

// SecretKeyRef names a key of a Secret in the object's own namespace.
type SecretKeyRef struct {
	// name is the name of the Secret, which must have the label crawl.example.com/cloud-init: "true".
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +required
	Name string `json:"name"`
	// key is the Secret key that holds the data.
	// +kubebuilder:default=userData
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Key string `json:"key,omitempty"`
}

// CloudInit is the user data of a new instance, inline or from a Secret.
//
// +kubebuilder:validation:XValidation:rule="has(self.userData) != has(self.secretRef)",message="set exactly one of cloudInit.userData and cloudInit.secretRef"
type CloudInit struct {
	// userData is inline cloud-init user data. Use secretRef if it contains secrets.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=65536
	// +optional
	UserData string `json:"userData,omitempty"`
	// secretRef names the Secret key that holds the user data.
	// +optional
	SecretRef *SecretKeyRef `json:"secretRef,omitempty"`
}

// KubernetesSettings are settings of providers of type kubernetes.
type KubernetesSettings struct {
	// image is the Squid container image. Defaults to the provider's image.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Image string `json:"image,omitempty"`
	// resources are the resource requests and limits of the proxy container.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty"`
	// nodeSelector restricts the pod to nodes with these labels.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// tolerations are the pod's tolerations.
	// +optional
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`
}

// Firmware is the boot firmware of a virtual machine.
//
// +kubebuilder:validation:Enum=efi;bios
type Firmware string

// KVMSettings are settings of providers of type kvm.
type KVMSettings struct {
	// host pins the VM to one of the provider's hosts. By default, the healthy host with
	// free capacity and the fewest proxies is used.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Host string `json:"host,omitempty"`
	// image is the name of a base image of the provider. Defaults to the first.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Image string `json:"image,omitempty"`
	// cpus is the number of virtual CPUs. Defaults to 1.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=256
	// +optional
	CPUs int32 `json:"cpus,omitempty"`
	// memoryMiB is the memory, in MiB. Defaults to 1024.
	// +kubebuilder:validation:Minimum=64
	// +optional
	MemoryMiB int32 `json:"memoryMiB,omitempty"`
	// diskGiB is the size of the disk, in GiB. Defaults to 10, or the image's size if that is larger.
	// +kubebuilder:validation:Minimum=1
	// +optional
	DiskGiB int32 `json:"diskGiB,omitempty"`
	// network is the libvirt network to join.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Network string `json:"network,omitempty"`
	// firmware is efi (default; secure boot off) or bios.
	// +kubebuilder:default=efi
	// +optional
	Firmware Firmware `json:"firmware,omitempty"`
}

// Address is the kind of external address of a Compute Engine instance.
//
// +kubebuilder:validation:Enum=ephemeral;static;none
type Address string

// GCPSettings are settings of providers of type gcp.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.zone) && has(self.zones))",message="set gcp.zone or gcp.zones, not both"
type GCPSettings struct {
	// zone is the zone to create the instance in. It cannot be combined with zones.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Zone string `json:"zone,omitempty"`
	// zones lists zones in order of preference. The next zone is tried when one is out of
	// capacity or quota.
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=63
	// +listType=atomic
	// +optional
	Zones []string `json:"zones,omitempty"`
	// machineType is the machine type, such as e2-micro. Required by the provider.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	MachineType string `json:"machineType,omitempty"`
	// image is the boot image or image family. Required by the provider. It is a resource path,
	// PROJECT/FAMILY, or NAME or family/FAMILY in your project. cloudInit needs an image with
	// cloud-init; the default user data does not.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Image string `json:"image,omitempty"`
	// diskSizeGB is the size of the boot disk, in GB.
	// +kubebuilder:validation:Minimum=1
	// +optional
	DiskSizeGB int64 `json:"diskSizeGB,omitempty"`
	// network is the VPC network's name, or its resource path for a Shared VPC. Defaults to the
	// project's default network.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Network string `json:"network,omitempty"`
	// subnetwork is the VPC subnetwork's name, or its resource path for a Shared VPC.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Subnetwork string `json:"subnetwork,omitempty"`
	// tags are the VM's network tags, which firewall rules match.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Tags []string `json:"tags,omitempty"`
	// spot requests a Spot VM, which is recreated when it is preempted.
	// +optional
	Spot bool `json:"spot,omitempty"`
	// serviceAccount is the email address of the VM's service account. By default, the VM
	// has none.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	ServiceAccount string `json:"serviceAccount,omitempty"`
	// scopes are the OAuth scopes of the service account, as URLs or their last element.
	// Defaults to cloud-platform.
	// +kubebuilder:validation:MaxItems=32
	// +listType=atomic
	// +optional
	Scopes []string `json:"scopes,omitempty"`
	// address is the type of external IP address: ephemeral, static (retained across
	// replacements in the same zone, except after a ban) or none. A static address is released
	// with the Proxy. With none, the Proxy publishes its internal address, and needs Cloud NAT.
	// +kubebuilder:default=ephemeral
	// +optional
	Address Address `json:"address,omitempty"`
	// ipv6 also requests an IPv6 address, which needs a dual-stack subnetwork.
	// +optional
	IPv6 bool `json:"ipv6,omitempty"`
	// shieldedVM turns on secure boot, vTPM and integrity monitoring.
	// +optional
	ShieldedVM bool `json:"shieldedVM,omitempty"`
}

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// ProxyPool manages a set of Proxy objects: either replicas of a template, or one External
// proxy for each entry of a list.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.replicas,selectorpath=.status.selector
// +kubebuilder:resource:shortName=pxp,categories=fairlead
// +kubebuilder:printcolumn:name="Desired",type=integer,JSONPath=`.status.desiredReplicas`
// +kubebuilder:printcolumn:name="Ready",type=integer,JSONPath=`.status.readyReplicas`
// +kubebuilder:printcolumn:name="Up-to-date",type=integer,JSONPath=`.status.updatedReplicas`
// +kubebuilder:printcolumn:name="Draining",type=integer,JSONPath=`.status.drainingReplicas`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`,priority=1
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 50",message="the name of a ProxyPool must be at most 50 characters"
type ProxyPool struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the pool.
	// +required
	Spec ProxyPoolSpec `json:"spec"`
	// status is the observed state of the pool.
	// The default makes Flux and Helm wait for the first reconcile.
	// +kubebuilder:default={observedGeneration: 0}
	// +optional
	Status ProxyPoolStatus `json:"status,omitzero"`
}

// ProxyPoolList is a list of ProxyPool objects.
//
// +kubebuilder:object:root=true
type ProxyPoolList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ProxyPool `json:"items"`
}

// ProxyPoolSpec is the desired state of a pool.
//
// +kubebuilder:validation:XValidation:rule="(has(self.replicas) || has(self.autoscale)) != has(self.list)",message="set exactly one of replicas and list; autoscale can take the place of replicas"
// +kubebuilder:validation:XValidation:rule="has(self.list) == has(oldSelf.list)",message="a pool cannot switch between replicas and list; create another pool"
// +kubebuilder:validation:XValidation:rule="has(self.list) || has(self.template.spec.provider)",message="a pool with replicas requires template.spec.provider"
// +kubebuilder:validation:XValidation:rule="!has(self.list) || !(has(self.template.spec.provider) || has(self.template.spec.port) || has(self.template.spec.cloudInit) || has(self.template.spec.kubernetes) || has(self.template.spec.gcp) || has(self.template.spec.kvm) || has(self.template.spec.ec2) || has(self.template.spec.hetzner))",message="provider, port, cloudInit, kubernetes, gcp, kvm, ec2 and hetzner do not apply to a pool with a list"
// +kubebuilder:validation:XValidation:rule="!has(self.template.spec.mode) || (self.template.spec.mode == 'External') == has(self.list)",message="template.spec.mode must be Managed with replicas and External with a list"
type ProxyPoolSpec struct {
	// replicas is the number of Managed proxies to run. If autoscale is set, Fairlead writes this field.
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=20000
	// +optional
	Replicas *int32 `json:"replicas,omitempty"`

	// autoscale adjusts replicas to the demand for leases.
	// +optional
	Autoscale *PoolAutoscale `json:"autoscale,omitempty"`

	// list is the source of a pool of External proxies.
	// +optional
	List *PoolListSource `json:"list,omitempty"`

	// template describes the pool's members, which are Proxy objects. A change to provider, port, authSecretRef,
	// cloudInit, kubernetes, gcp, kvm, ec2 or hetzner replaces Managed members in a rolling update. Other changes
	// apply in place.
	// +kubebuilder:default={}
	// +optional
	Template ProxyTemplate `json:"template,omitzero"`

	// maxSurge is how many proxies a rolling update may run above replicas: a number, or a
	// percentage that is rounded up. Defaults to 25%. If it is set above 0, the successor of a proxy that reaches
	// maxAge also starts first, unless the proxies have static addresses.
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 0 : self.matches('^(100|[0-9]{1,2})%$')",message="must be a non-negative number or a percentage such as 25%"
	// +optional
	MaxSurge *intstr.IntOrString `json:"maxSurge,omitempty"`

	// maxUnavailable is how many of the desired replicas may be unavailable during a rolling update: a number,
	// or a percentage that is rounded down. Defaults to 25%. If maxSurge is 0, a value of 0 is treated as 1.
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 0 : self.matches('^(100|[0-9]{1,2})%$')",message="must be a non-negative number or a percentage such as 25%"
	// +optional
	MaxUnavailable *intstr.IntOrString `json:"maxUnavailable,omitempty"`

	// byteLimit limits the traffic of gateways and probes through the pool. Direct leases are neither counted nor limited.
	// +optional
	ByteLimit *ByteLimit `json:"byteLimit,omitempty"`

	// price lets usage reports show the pool's cost. It does not affect the selection of members. With perGB,
	// they are probed rarely; see healthCheck.interval.
	// +optional
	Price *PoolPrice `json:"price,omitempty"`
}

// PoolAutoscale sizes a pool so that its members' maxLeases cover the active and waiting leases.
//
// +kubebuilder:validation:XValidation:rule="!has(self.min) || self.min <= self.max",message="autoscale.min must not exceed autoscale.max"
type PoolAutoscale struct {
	// min is the size of the pool without demand. Defaults to 0.
	// +kubebuilder:validation:Minimum=0
	// +optional
	Min int32 `json:"min,omitempty"`
	// max is the largest size of the pool.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=20000
	// +required
	Max int32 `json:"max"`
	// wakeTo is the smallest size of the pool while it has any demand, up to max. If it is set, the pool also doubles
	// while requests wait for a site's limit on each address.
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=20000
	// +optional
	WakeTo int32 `json:"wakeTo,omitempty"`
	// idleAfter is how long capacity must be unneeded before it is removed. Defaults to 10m.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]+([.][0-9]+)?(h|m|m?s))+$') && duration(self) >= duration('1s')",message="autoscale.idleAfter must be at least 1s and use the units h, m or s"
	// +optional
	IdleAfter *metav1.Duration `json:"idleAfter,omitempty"`
}

// PoolListSource locates a list of External proxies.
//
// +kubebuilder:validation:XValidation:rule="has(self.secretRef) != has(self.url)",message="set exactly one of list.secretRef and list.url"
type PoolListSource struct {
	// secretRef names the Secret key that holds the list.
	// +optional
	SecretRef *PoolListSecretRef `json:"secretRef,omitempty"`
	// url is the address to download the list from. The worker's --pool-list-hosts must allow its host.
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:Pattern=`^https?://[^\s]+$`
	// +optional
	URL string `json:"url,omitempty"`
	// refreshInterval is the time between downloads of url, or of the link in secretRef. Defaults to 10m.
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="list.refreshInterval must be at least 1s"
	// +optional
	RefreshInterval *metav1.Duration `json:"refreshInterval,omitempty"`
	// scheme is the proxy protocol of entries that do not specify one. Defaults to http. With https, the label https
	// also means TLS to the proxy.
	// +optional
	Scheme Scheme `json:"scheme,omitempty"`
	// format names the fields of each entry in order, such as user:password:host:port or
	// host,port,user,password,country. A hyphen in place of a name skips that field, and any other name makes it an
	// attribute. By default, the format is detected, and only well-known columns become attributes.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Format string `json:"format,omitempty"`
	// exclude names the entries that get no member, whatever the list contains.
	// +kubebuilder:validation:MaxItems=2000
	// +listType=atomic
	// +optional
	Exclude []PoolExclusion `json:"exclude,omitzero"`
}

// PoolExclusion excludes the list entries at an address.
type PoolExclusion struct {
	// address is host:port, as the member's endpoint has it. An IPv6 address is in brackets.
	// +kubebuilder:validation:MaxLength=261
	// +kubebuilder:validation:Pattern=`^[^\sA-Z/@]+:[0-9]{1,5}$`
	// +required
	Address string `json:"address"`
	// member is the name of the excluded Proxy.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Member string `json:"member,omitempty"`
	// entry is set if other entries differ from that of member only in their password. It is the name that is derived
	// from the entry with its password, and limits the exclusion to that entry. `fairlead pool set --exclude` sets it.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Entry string `json:"entry,omitempty"`
	// group is set together with entry. It is the name that is derived from the entry without its password, and is the
	// same for the entries that differ only in their password.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Group string `json:"group,omitempty"`
	// shared limits the exclusion to member, because other entries have the same address with another login.
	// +optional
	Shared bool `json:"shared,omitempty"`
}

// PoolListSecretRef names a key of a Secret in the pool's namespace.
type PoolListSecretRef struct {
	// name is the name of the Secret, which must have the label crawl.example.com/cloud-init: "true".
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +required
	Name string `json:"name"`
	// key is the Secret key that holds the list.
	// +kubebuilder:default=list
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Key string `json:"key,omitempty"`
	// link means that the key holds a URL from which the list is downloaded. The worker's --pool-list-hosts must allow
	// its host, unless an operator has imported the link into fairlead server.
	// +optional
	Link bool `json:"link,omitempty"`
}

// ProxyTemplate describes the members of a pool.
type ProxyTemplate struct {
	// spec is the spec of each member.
	// +kubebuilder:default={}
	// +optional
	Spec ProxyTemplateSpec `json:"spec,omitzero"`
}

// ProxyTemplateSpec has the fields of a Proxy's spec, except for the endpoint.
//
// +kubebuilder:validation:XValidation:rule="(has(self.kubernetes) ? 1 : 0) + (has(self.gcp) ? 1 : 0) + (has(self.kvm) ? 1 : 0) + (has(self.ec2) ? 1 : 0) + (has(self.hetzner) ? 1 : 0) <= 1",message="set only one of kubernetes, gcp, kvm, ec2 and hetzner"
type ProxyTemplateSpec struct {
	// mode can be omitted. It must be Managed for a pool with replicas, and External for a pool with a list.
	// +optional
	Mode Mode `json:"mode,omitempty"`
	// provider is the name of a provider in the providers file. Required with replicas.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Provider string `json:"provider,omitempty"`
	// port is the TCP port that Managed proxies listen on. Defaults to 3128.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	// +optional
	Port int32 `json:"port,omitempty"`
	// authSecretRef names the Secret with the proxies' username and password. A list entry's
	// own credentials take precedence.
	// +optional
	AuthSecretRef *LocalSecretRef `json:"authSecretRef,omitempty"`
	// attributes are key-value pairs that lease selectors match. The attribute "pool" is always set to the
	// pool's name.
	// +kubebuilder:validation:MaxProperties=31
	// +optional
	Attributes map[string]string `json:"attributes,omitempty"`
	// maxLeases is the number of concurrent leases per proxy. Defaults to 10.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100000
	// +optional
	MaxLeases int32 `json:"maxLeases,omitempty"`
	// rotating declares that each connection to a member has a different exit address.
	// +optional
	Rotating bool `json:"rotating,omitempty"`
	// cloudInit is the user data of new instances.
	// +optional
	CloudInit *CloudInit `json:"cloudInit,omitempty"`
	// kubernetes holds settings for providers of type kubernetes.
	// +optional
	Kubernetes *KubernetesSettings `json:"kubernetes,omitempty"`
	// gcp holds settings for providers of type gcp.
	// +optional
	GCP *GCPSettings `json:"gcp,omitempty"`
	// kvm holds settings for providers of type kvm.
	// +optional
	KVM *KVMSettings `json:"kvm,omitempty"`
	// ec2 holds settings for providers of type ec2.
	// +optional
	EC2 *EC2Settings `json:"ec2,omitempty"`
	// hetzner holds settings for providers of type hetzner.
	// +optional
	Hetzner *HetznerSettings `json:"hetzner,omitempty"`
	// healthCheck configures the probes.
	// +optional
	HealthCheck *HealthCheck `json:"healthCheck,omitempty"`
	// replacement configures automatic replacement and draining. For Managed members,
	// unhealthyAfter defaults to 10m.
	// +optional
	Replacement *Replacement `json:"replacement,omitempty"`
}

// ProxyPoolStatus is the observed state of a pool. Only the pool's workflow writes it.
type ProxyPoolStatus struct {
	// observedGeneration is the metadata.generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// observedInputs is a hash of what the last reconcile read: the spec, the state of the members, and the
	// versions of the Secrets that hold the pool's list and probe results.
	// +optional
	ObservedInputs string `json:"observedInputs,omitempty"`
	// desiredReplicas is spec.replicas, or the number of entries in the list.
	// +optional
	DesiredReplicas int32 `json:"desiredReplicas"`
	// replicas is the number of members that are not being removed.
	// +optional
	Replicas int32 `json:"replicas"`
	// readyReplicas is the number of members that are Ready and not being removed.
	// +optional
	ReadyReplicas int32 `json:"readyReplicas"`
	// updatedReplicas is the number of members that match the current template and are not being removed.
	// +optional
	UpdatedReplicas int32 `json:"updatedReplicas"`
	// drainingReplicas is the number of members that are draining or being deleted.
	// +optional
	DrainingReplicas int32 `json:"drainingReplicas"`
	// selector is the label selector of the members.
	// +optional
	Selector string `json:"selector,omitempty"`
	// list describes the last list that loaded successfully.
	// +optional
	List *PoolListStatus `json:"list,omitempty"`
	// conditions are Ready and, for a pool with a list, ListLoaded. ExitsRotate is present while members rotate
	// although the template does not say so.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

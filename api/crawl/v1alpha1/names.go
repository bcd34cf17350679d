package v1alpha1

// Finalizer blocks the deletion of a Proxy until its instances are deleted.
const Finalizer = "crawl.example.com/proxy"

// Annotations that users set on a Proxy.
const (
	// AnnotationSkipCleanup set to "true" lets a Proxy be deleted without deleting its instances. A Proxy that never
	// reached its create call, as with a mistyped zone, needs it only if its workflow was terminated or reset.
	AnnotationSkipCleanup = "crawl.example.com/skip-cleanup"
	// AnnotationPaused set to "true" suspends all actions except deletion.
	AnnotationPaused = "crawl.example.com/paused"
	// AnnotationReplace requests a new instance each time its value changes.
	AnnotationReplace = "crawl.example.com/replace"
)

// AnnotationOrigin is written by Fairlead. It records the object's original name and UID, so that a copy
// restored from a backup can be recognized. On a Proxy, it also records the cluster that owns the instances.
const AnnotationOrigin = "fairlead.example.com/origin"

// LabelCloudInit set to "true" marks a Secret that a Proxy may read. Only labelled Secrets are watched for
// changes.
const LabelCloudInit = "crawl.example.com/cloud-init"

// Keys of the Secret that authSecretRef names.
const (
	SecretKeyUsername = "username"
	SecretKeyPassword = "password" // #nosec G101 -- the name of a key, not a password
)

// Condition types of a Proxy.
const (
	ConditionProvisioned = "Provisioned"
	ConditionHealthy     = "Healthy"
	ConditionReady       = "Ready"
)

// Reasons of the Ready condition for which replacing the instance would not help.
const (
	// ReasonNeverHealthy means that the instance has never passed a probe, and automatic replacement has
	// stopped.
	ReasonNeverHealthy = "NeverHealthy"
	// ReasonNoAddress means that the instance got no address in time.
	ReasonNoAddress = "NoAddress"
	// ReasonInvalidHealthCheck means that the configuration prevents probing.
	ReasonInvalidHealthCheck = "InvalidHealthCheck"
)

// DefaultPort is the default of spec.port.
const DefaultPort = 3128

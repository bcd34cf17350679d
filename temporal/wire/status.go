package wire

// Phases of a Proxy. They match those of the API type.
const (
	PhasePending      = "Pending"
	PhaseProvisioning = "Provisioning"
	PhaseReady        = "Ready"
	PhaseUnhealthy    = "Unhealthy"
	PhaseDraining     = "Draining"
	PhaseReplacing    = "Replacing"
	PhaseDeleting     = "Deleting"
	PhaseWaiting      = "Waiting"
	PhaseFailed       = "Failed"
)

// Condition types of a Proxy.
const (
	ConditionProvisioned = "Provisioned"
	ConditionHealthy     = "Healthy"
	ConditionReady       = "Ready"
)

// Condition states.
const (
	True    = "True"
	False   = "False"
	Unknown = "Unknown"
)

// Reasons of the condition Provisioned.
const (
	ReasonProvisioning = "Provisioning"
	ReasonCreated      = "Created"
	ReasonReplacing    = "Replacing"
	ReasonDeleting     = "Deleting"
	ReasonDraining     = "Draining"
	ReasonBudget       = "CreationBudget"
	ReasonQuota        = "QuotaExceeded"
	ReasonPermanent    = "PermanentError"
	ReasonCloudInit    = "CloudInitError"
	ReasonCredentials  = "CredentialsError"
	ReasonExternal     = "ExternalEndpoint"
	ReasonTransient    = "TransientError"
	ReasonUnavailable  = "ProviderUnavailable"
	ReasonWrongCluster = "WrongCluster"
	ReasonPaused       = "Paused"
	// ReasonNoCapacity means that the zone is sold out or disabled, or does not offer the machine type.
	ReasonNoCapacity = "NoCapacity"
	// ReasonBanned means that the instance is being replaced because its address was banned. For an External
	// proxy, which has no instance to replace, it only means that the address was banned.
	ReasonBanned = "Banned"
	// ReasonSameAddress means that a banned instance was replaced repeatedly, and each replacement got the same
	// banned address.
	ReasonSameAddress = "SameAddress"
	// ReasonNeverHealthy means that the instance has never passed a probe. It is not replaced, because a new
	// instance would probably fail too.
	ReasonNeverHealthy = "NeverHealthy"
	// ReasonNoAddress means that the instance got no address in time, and is not being replaced.
	ReasonNoAddress = "NoAddress"
)

// Reasons of the Healthy condition. The `verdicts` table below lists the others.
const (
	ReasonNotProbed = "NotProbed"
	ReasonHealthy   = "Healthy"
)

// verdicts maps probe verdicts to condition reasons.
var verdicts = []struct{ verdict, reason string }{
	{"healthy", ReasonHealthy},
	{"slow", "Slow"},
	{"dead", ReasonDead},
	{"auth", "AuthenticationRequired"},
	{"forbidden", "ForbiddenByProxy"},
	{"blocked", "BlockedByTarget"},
	{"wrong-exit", "WrongExit"},
	{"target-down", "ProbeTargetDown"},
	{"exit-unknown", "ExitUnknown"},
	{"leaks-client", ReasonLeaksClient},
	{VerdictExitRotates, ReasonExitRotates},
	{"rate-limited", "RateLimited"},
	{"misconfigured", "InvalidHealthCheck"},
}

// Annotations of a Proxy. Status messages suggest setting them to fix a problem. They match those of the API type.
const (
	AnnotationPaused      = "crawl.example.com/paused"
	AnnotationReplace     = "crawl.example.com/replace"
	AnnotationSkipCleanup = "crawl.example.com/skip-cleanup"
)

const (
	// MaxReplaceValue limits the value of the replace annotation, in bytes. It matches the API type's limit.
	MaxReplaceValue = 256
	// MaxAgePrefix marks a replacement because of age. When an instance is older than replacement.maxAge, the
	// periodic sweep sets AnnotationReplace to a value with this prefix.
	MaxAgePrefix = "max-age/"
	// InterruptedPrefix marks a replacement because the cloud is about to reclaim the instance. The periodic sweep
	// sets AnnotationReplace to a value with this prefix. Such a replacement does not wait for maxUnavailable.
	InterruptedPrefix = "interrupted/"
)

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
	// ReasonProvisioning means that the instance is being created.
	ReasonProvisioning = "Provisioning"
	// ReasonCreated means that the instance exists.
	ReasonCreated = "Created"
	// ReasonReplacing means that the old instance is being deleted.
	ReasonReplacing = "Replacing"
	// ReasonDeleting means that the Proxy is being deleted.
	ReasonDeleting = "Deleting"
	// ReasonDraining means that leases continue, and no new ones are granted. Release the proxy's leases, or wait for
	// `drainTimeout`.
	ReasonDraining = "Draining"
	// ReasonBudget means that instances keep dying, so the next one is delayed. Fix the cause, and then edit the Proxy
	// or request a replacement.
	ReasonBudget = "CreationBudget"
	// ReasonQuota means that the provider's quota or capacity is exhausted. Raise it. Creation is retried every 5
	// minutes.
	ReasonQuota = "QuotaExceeded"
	// ReasonPermanent means that the provider rejected the request. Fix the spec or the provider's settings.
	ReasonPermanent = "PermanentError"
	// ReasonCloudInit means that the Secret with the user data is unusable. Create or fix it. It needs the label
	// `crawl.example.com/cloud-init: "true"`.
	ReasonCloudInit = "CloudInitError"
	// ReasonCredentials means that the Secret with the login is unusable. Create or fix it, with the same label. See
	// docs/proxies/health.md#logins.
	ReasonCredentials = "CredentialsError"
	// ReasonExternal means that the proxy is External, and has no instance.
	ReasonExternal = "ExternalEndpoint"
	// ReasonTransient means that a call is being retried. If that persists, see docs/troubleshooting.md#providers.
	ReasonTransient = "TransientError"
	// ReasonUnavailable means that the provider is unavailable, or the message says `unknown provider`. Correct
	// `spec.provider` or the providers file, and check the worker's log.
	ReasonUnavailable = "ProviderUnavailable"
	// ReasonWrongCluster means that the instance belongs to another cluster, so nothing is deleted. Check the
	// kubeconfig. After a restore, take over the instances: docs/operations/backup.md#restore-with-velero-or-kubectl.
	ReasonWrongCluster = "WrongCluster"
	// ReasonPaused means that the Proxy has the annotation `crawl.example.com/paused`. Remove it to resume.
	ReasonPaused = "Paused"
	// ReasonNoCapacity means that the zone is sold out or disabled, or does not offer the machine type. Allow more
	// zones or locations, or choose another type. Creation is retried every 5 minutes.
	ReasonNoCapacity = "NoCapacity"
	// ReasonBanned means that the address was banned, and the instance is being replaced. An External proxy has no
	// instance and stays in service, so use another endpoint.
	ReasonBanned = "Banned"
	// ReasonSameAddress means that each replacement of a banned instance got the same address. Use another zone or
	// provider.
	ReasonSameAddress = "SameAddress"
	// ReasonNeverHealthy means that no new instance has passed a probe, so replacement has stopped: another would
	// probably fail too. Check the firewall, the user data and the boot log.
	ReasonNeverHealthy = "NeverHealthy"
	// ReasonNoAddress means that the instance got no address in time, and is not being replaced. Check DHCP, the guest
	// agent, or the pod's Events.
	ReasonNoAddress = "NoAddress"
)

// Reasons of the Healthy condition. The `verdicts` table below lists the others.
const (
	// ReasonNotProbed means that the proxy has no result yet. If that lasts, proceed as for `Dead`.
	ReasonNotProbed = "NotProbed"
	// ReasonHealthy means that the probe passes.
	ReasonHealthy = "Healthy"
)

// verdicts maps probe verdicts to condition reasons.
var verdicts = []struct{ verdict, reason string }{
	{"healthy", ReasonHealthy},
	// The probe passes, with a latency above `slowAfter`.
	{"slow", "Slow"},
	{"dead", ReasonDead},
	// The proxy rejected the login, or its Secret is unusable. Correct the login in `authSecretRef` or the pool's list.
	// If it has worked before, check whether the vendor's plan is used up or suspended.
	{"auth", "AuthenticationRequired"},
	// The proxy refused the request. Check the login, the proxy's access rules and the vendor account.
	{"forbidden", "ForbiddenByProxy"},
	// Inconclusive: the probe URL answered 401, 403 or 429, or through TLS with a redirect or a 503 while it is up. Use a probe URL that accepts the proxy.
	{"blocked", "BlockedByTarget"},
	// The probe fails, because the exit address violates `exit.expect` or `exit.unique`. Check `healthCheck.exit`.
	{"wrong-exit", "WrongExit"},
	// Inconclusive: the probe URL also fails without the proxy. Restore it, or correct `healthCheck.url`,
	// `expectedStatus` or `bodyContains`.
	{"target-down", "ProbeTargetDown"},
	// Inconclusive: no response contained the exit address that must be checked. Set `healthCheck.exit.echoURL`.
	{"exit-unknown", "ExitUnknown"},
	{"leaks-client", ReasonLeaksClient},
	{VerdictExitRotates, ReasonExitRotates},
	// Inconclusive: the proxy answered 429. Check the vendor account and its limits.
	{"rate-limited", "RateLimited"},
	// Inconclusive: there is no probe URL, the provider's own access rules deny it, or `exit.expect` or `caSecretRef`
	// is unusable. Fix the setting that the message names.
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

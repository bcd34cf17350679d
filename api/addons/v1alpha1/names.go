package v1alpha1

import "time"

// Finalizer blocks the deletion of an Addon until its workflow has handled it. The add-on's objects are left in
// place, unless an uninstall was requested.
const Finalizer = "rendimiento.ai/addon"

// FieldManager is the server-side apply field manager for the objects of add-ons.
const FieldManager = "rendimiento-addons"

// ServiceAccount is the identity that reads and writes the objects of add-ons.
const ServiceAccount = "rendimiento-addons"

// Labels that Fairlead sets.
const (
	// LabelAddon on an applied object names the add-on that owns it.
	LabelAddon = "rendimiento.ai/addon"
	// LabelGitOps set to "true" marks an Addon that was created from a definition in git.
	LabelGitOps = "rendimiento.ai/gitops"
)

// Annotations on Addons and their hooks.
const (
	// AnnotationSource identifies the Addon's definition, as file@commit.
	AnnotationSource = "rendimiento.ai/source"
	// AnnotationUninstall set to "true" makes deleting the Addon delete its objects too.
	AnnotationUninstall = "rendimiento.ai/uninstall"
	// AnnotationApprovedBy records who set spec.approve. The Go package `request` defines the value's format.
	AnnotationApprovedBy = "rendimiento.ai/approved-by"
	// AnnotationHookRun on a hook's object identifies the hook run that created it.
	AnnotationHookRun = "rendimiento.ai/hook-run"
	// AnnotationHookTTL holds the original ttlSecondsAfterFinished of a hook's Job. Fairlead extends a short
	// TTL so that it can read the Job's outcome, and then restores the original.
	AnnotationHookTTL = "rendimiento.ai/hook-ttl"
	// AnnotationRefresh triggers an immediate reconcile, or retry, when its value changes. A change of any
	// rendimiento.ai annotation does so, but this one has no other effect.
	AnnotationRefresh = "rendimiento.ai/refresh"
	// AnnotationPaused set to "true" suspends all actions except deletion, like spec.suspend. A GitSync never
	// changes it.
	AnnotationPaused = "rendimiento.ai/paused"
)

// AnnotationRetainedBy on a Secret with generated values names the add-on whose uninstall retained it, because a
// volume of that add-on remained. The next install of the add-on uses the values, and removes the annotation.
const AnnotationRetainedBy = "rendimiento.ai/retained-by"

// ConditionReady is True while the objects match the source and are healthy.
const ConditionReady = "Ready"

// ConditionUnhealthy is present, and True, while an Addon's objects are not healthy.
const ConditionUnhealthy = "Unhealthy"

// DefaultRemediationTimeout is the default of spec.remediation.timeout.
const DefaultRemediationTimeout = 5 * time.Minute

// DefaultHookTimeout is the default of spec.hookTimeout.
const DefaultHookTimeout = 10 * time.Minute

package v1alpha1

// AnnotationUninstallPlanned is "true" on an Addon that its GitSync is going to uninstall. The GitSync sets it before
// it applies the rest of the commit, so that nothing that the uninstall needs is deleted first. Meanwhile, the
// Addon applies new content only if a person approves it.
const AnnotationUninstallPlanned = "rendimiento.ai/uninstall-planned"

// WaitingForDependents is the status.summary.waitingFor of a deletion that waits for other add-ons' uninstalls.
const WaitingForDependents = "Dependents"

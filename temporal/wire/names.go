package wire

import "go.temporal.io/sdk/temporal"

// QueueMain is the task queue of the Proxy workflows, their sweeps, and their activities on Kubernetes objects.
const QueueMain = "fairlead"

const providerQueuePrefix = "fairlead-provider-"

// ProviderQueue is the task queue of the activities of one provider.
func ProviderQueue(provider string) string { return providerQueuePrefix + provider }

// Workflow types.
const (
	// WorkflowProxy manages one Proxy.
	WorkflowProxy = "Proxy"
	// WorkflowSweep checks the instances of one provider once.
	WorkflowSweep = "Sweep"
	// WorkflowObjectSweep checks once for Proxies without a workflow, and deletes the ProviderHealth of removed
	// providers.
	WorkflowObjectSweep = "ObjectSweep"
)

// ProxyID returns the workflow ID of a Proxy.
func ProxyID(ref ProxyRef) string {
	return "proxy/" + ref.Namespace + "/" + ref.Name + "/" + ref.UID
}

// Signals of a Proxy workflow. Only SignalHealth has a payload.
const (
	SignalChanged  = "changed"
	SignalObserved = "observed"
	SignalHealth   = "health"
	SignalLease    = "lease"
)

// UpdateReplace names the Temporal Update that requests a new instance from a Proxy workflow.
const UpdateReplace = "replace"

// Activities, as the Temporal UI lists them.
const (
	ActivityClaim   = "ClaimProxy"
	ActivityPublish = "PublishStatus"
	ActivityRelease = "ReleaseProxy"

	ActivityPrepare       = "PrepareInstance"
	ActivityCreate        = "CreateInstance"
	ActivityGet           = "GetInstance"
	ActivityDelete        = "DeleteInstance"
	ActivityAwaitInstance = "AwaitInstance"
	ActivityAwaitDeletion = "AwaitInstanceGone"

	ActivityReplace = "AskForReplacement"
	ActivityTurn    = "AwaitReplacementTurn"
	ActivityDrained = "AwaitDrained"
	ActivityBans    = "CountBans"
	ActivityDisown  = "DisownInstance"

	ActivityEndedLeases = "CountEndedLeases"

	ActivitySweep        = "SweepProvider"
	ActivityDeleteOrphan = "DeleteOrphan"
	ActivitySweepObjects = "SweepObjects"
)

// MemoTitle is the memo key of a workflow's title.
const MemoTitle = "title"

// Search attributes.
var (
	KeyProxyPhase    = temporal.NewSearchAttributeKeyKeyword("ProxyPhase")
	KeyAddonPhase    = temporal.NewSearchAttributeKeyKeyword("AddonPhase")
	KeyProvider      = temporal.NewSearchAttributeKeyKeyword("Provider")
	KeyKubeNamespace = temporal.NewSearchAttributeKeyKeyword("KubeNamespace")
	KeyKubeName      = temporal.NewSearchAttributeKeyKeyword("KubeName")
	KeyReason        = temporal.NewSearchAttributeKeyKeyword("Reason")
	KeyHealthy       = temporal.NewSearchAttributeKeyBool("Healthy")
)

// SearchAttributes returns the keys to register in the Temporal namespace.
func SearchAttributes() []temporal.SearchAttributeKey {
	return []temporal.SearchAttributeKey{KeyProxyPhase, KeyAddonPhase, KeyProvider, KeyKubeNamespace, KeyKubeName, KeyReason, KeyHealthy}
}

package main

const providerDir = "activities/provider/"

// configurationSections are those of configuration.md.
var configurationSections = []section{
	{"Targets file", "Each entry under `targets` has these fields, and `fairlead sites set` has a flag for each. See [Site limits](../proxies/site-limits.md), and " +
		"[where the files are](../concepts.md#three-ways-to-run-fairlead).", []string{"internal/proxies/sites/file.go:targetEntry"}},
	{"Tokens file", "Each entry under `tokens` has these fields. See [Tokens](../operations/api.md#tokens).", []string{"api/server/tokenstore/file.go:tokenEntry"}},
	{"Gateway clients file", "Each entry under `clients` has these fields. See [Clients without a login](../proxies/gateway.md#clients-without-a-login).",
		[]string{"internal/proxies/gateway/networks.go:networkEntry"}},
	{"Cloud settings", "An entry of the [providers file](../proxies/providers.md#the-providers-file) has its settings in a block that is named after its type. " +
		"The blocks `ec2`, `gcp` and `hetzner` all have these.", []string{providerDir + "cloud/settings.go:Settings"}},
	{"EC2 settings", "The block `ec2` has these, and the [cloud settings](#cloud-settings).", []string{providerDir + "ec2/ec2.go:settings"}},
	{"Compute Engine settings", "The block `gcp` has these, and the [cloud settings](#cloud-settings).", []string{providerDir + "gcp/gcp.go:settings"}},
	{"Hetzner settings", "The block `hetzner` has these, and the [cloud settings](#cloud-settings).", []string{providerDir + "hetzner/hetzner.go:settings"}},
	{"KVM settings", "The block `kvm` has these.", []string{providerDir + "kvm/settings.go:settings"}},
	{"KVM hosts", "Each entry of `kvm.hosts` has these.", []string{providerDir + "kvm/settings.go:hostSettings"}},
	{"KVM images", "Each entry of `kvm.images` has these.", []string{providerDir + "kvm/settings.go:image"}},
	{"Kubernetes settings", "The block `kubernetes` has these.",
		[]string{providerDir + "kubernetes/kubernetes.go:Settings", providerDir + "kubernetes/kubernetes.go:PodSettings"}},
	{"Process settings", "The block `process` has these.", []string{providerDir + "process/process.go:Settings", providerDir + "process/exits.go:exitSettings"}},
}

// reasonSections are those of reasons.md.
var reasonSections = []section{
	{"Proxy health", "These are the reasons of a Proxy's `Healthy` condition. After an inconclusive [probe](../proxies/health.md), a healthy proxy stays in " +
		"the pool, and a new one is not leased.",
		[]string{"temporal/wire/status.go:ReasonNotProbed...", "temporal/wire/proxy.go:ReasonDead...", "temporal/wire/status.go:verdicts", "temporal/wire/proxy.go:ReasonExitRotates"}},
	{"Proxy instance", "These are the reasons of a Proxy's `Provisioned` condition.",
		[]string{"temporal/wire/status.go:ReasonProvisioning...", "temporal/wire/rollout.go:ReasonReplacementPending"}},
	{"ProxyPool", "These are the reasons of a pool's `Ready` and `ListLoaded` conditions. While no member is Ready, a pool also reports its members' " +
		"`NeverHealthy`, `NoAddress` or `InvalidHealthCheck`.", []string{"activities/pool/status.go:reasonReady...", "api/crawl/v1alpha1/pool.go:ReasonProxiesFailing",
		"api/crawl/v1alpha1/pool.go:ReasonAllExcluded", "api/crawl/v1alpha1/pool.go:ReasonRolloutStalled", "api/crawl/v1alpha1/pool.go:ReasonWriteFailed"}},
	{"GitSync", "These are the reasons of a GitSync's `Ready` condition.", []string{"activities/gitsync/status.go:reasonSynced...", "api/addons/v1alpha1/gitsync.go:GitSyncFetchFailed..."}},
}

// eventSections are those of events.md.
var eventSections = []section{
	{"Notification types", "A [notification](../operations/notifications.md) is sent when its problem starts, and again when it is resolved or its object is deleted.",
		[]string{"internal/status/attention/attention.go:ApprovalNeeded..."}},
	{"Timeline actions", "An entry of the [timeline](../operations/activity.md) has one of these actions.", []string{"api/client/activity.go:ActionSync..."}},
	{"Events of an Addon", "`kubectl events --for radd/NAME` shows these reasons. The phases `OutOfSync`, `Blocked`, `Error`, `Suspended` and `Uninstalling` are reasons too.",
		[]string{"activities/addon/statusevents.go:eventSynced...", "activities/addon/approve.go:eventSyncRefused...", "internal/pkg/kube/unreadable/unreadable.go:Reason"}},
}

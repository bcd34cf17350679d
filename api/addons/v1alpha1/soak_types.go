package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Limits of status.soaks. The number of records must match the CRD schema.
const (
	maxSoaks   = 30
	soaksBytes = 12 << 10
)

// SoakRecord says what a release ran, and how it fared. A cluster that follows this one judges its changes by these
// records. A new record starts with each sync of new content, each rollback, and each change of the add-on's inputs.
type SoakRecord struct {
	// hash is the hash of the release in status.releases.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Hash string `json:"hash,omitempty"`
	// upgrade is true if an upgrade brought the release, so that its upgrade hooks have run.
	// +optional
	Upgrade bool `json:"upgrade,omitempty"`
	// rollback is true if a rollback brought the release. The record then has the commits of the restored one.
	// +optional
	Rollback bool `json:"rollback,omitempty"`
	// retains is true if the release ran without spec.prune.
	// +optional
	Retains bool `json:"retains,omitempty"`

	// content is the number of the release's record in status.content. It is unset until that is known.
	// +optional
	Content int64 `json:"content,omitempty"`
	// rendered is the number of its record in status.rendered.
	// +optional
	Rendered int64 `json:"rendered,omitempty"`
	// hiddenChanges is status.rendered.hiddenChanges for the release.
	// +optional
	HiddenChanges int64 `json:"hiddenChanges,omitempty"`
	// chart is the name and version of source.helm.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Chart string `json:"chart,omitempty"`
	// firstCommit is the first commit that the GitSync read at the tip of its branch, and that gave the release's inputs.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	FirstCommit string `json:"firstCommit,omitempty"`
	// lastCommit is the last such commit that is recorded.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	LastCommit string `json:"lastCommit,omitempty"`
	// sourceCommit is the commit of source.git, unless the GitSync has chosen it.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	SourceCommit string `json:"sourceCommit,omitempty"`
	// keys has the keys that the add-on read from ConfigMaps, with one entry for each supplier.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	Keys []SuppliedKeys `json:"keys,omitempty"`

	// startedAt is when the record began. That is also when the release replaced the previous one.
	// +required
	StartedAt metav1.Time `json:"startedAt"`
	// healthySince is the time since which the running release has been healthy and tested.
	// +optional
	HealthySince *metav1.Time `json:"healthySince,omitempty"`
	// healthyFrom is the start of the longest healthy period that has ended.
	// +optional
	HealthyFrom *metav1.Time `json:"healthyFrom,omitempty"`
	// healthyTo is the end of that period.
	// +optional
	HealthyTo *metav1.Time `json:"healthyTo,omitempty"`
	// failedAt is when the release first was Degraded, was rolled back, or failed a hook or a test.
	// +optional
	FailedAt *metav1.Time `json:"failedAt,omitempty"`
}

// SuppliedKeys are the keys that an add-on read from the ConfigMaps of one supplier.
type SuppliedKeys struct {
	// supplier is the add-on that deploys the ConfigMaps. It is empty if none does.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	Supplier string `json:"supplier,omitempty"`
	// commit gave the supplier the release that it was running.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Commit string `json:"commit,omitempty"`
	// digests has one digest for each key, in the format of status.content.
	// +kubebuilder:validation:MaxLength=12288
	// +optional
	Digests string `json:"digests,omitempty"`
	// unused has the digests of the keys in substitute.from that no variable named. They show whether a key that a later
	// release reads has changed.
	// +kubebuilder:validation:MaxLength=12288
	// +optional
	Unused string `json:"unused,omitempty"`
	// missing has a digest for each variable that was looked up, but is no key of these ConfigMaps.
	// +kubebuilder:validation:MaxLength=12288
	// +optional
	Missing string `json:"missing,omitempty"`
}

// RunningSoak returns the newest record of the applied release, or a zero record.
func (s *AddonStatus) RunningSoak() (running SoakRecord) {
	for _, r := range s.Soaks {
		if r.Hash == s.AppliedHash {
			running = r
		}
	}

	return running
}

// fitSoaks drops the oldest records that exceed the limits, and returns the JSON size of the rest.
func (s *AddonStatus) fitSoaks() int {
	for i := range s.Soaks {
		r := &s.Soaks[i]
		r.Hash = truncate(r.Hash, 2*nameBytes)
		r.Chart = truncate(r.Chart, reasonBytes)
	}

	s.Soaks = last(s.Soaks, maxSoaks, soaksBytes)

	return size(s.Soaks)
}

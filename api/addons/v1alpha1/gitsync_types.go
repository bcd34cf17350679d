package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// GitSync creates, updates and deletes Addons to match the definition files in a git
// repository. Deleting a GitSync leaves its Addons in place.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,categories=fairlead
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Repo",type=string,JSONPath=`.spec.repo`,priority=1
// +kubebuilder:printcolumn:name="Commit",type=string,JSONPath=`.status.commit`,priority=1
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.cluster`
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 63",message="the name is used as a label value and must be at most 63 characters"
type GitSync struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec locates the definition files.
	// +required
	Spec GitSyncSpec `json:"spec"`
	// status is the result of the latest sync.
	// The default makes Flux and Helm wait for the first reconcile.
	// +kubebuilder:default={observedGeneration: 0}
	// +optional
	Status GitSyncStatus `json:"status,omitempty"`
}

// GitSyncList is a list of GitSync objects.
//
// +kubebuilder:object:root=true
type GitSyncList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []GitSync `json:"items"`
}

// GitSyncSpec locates the definition files.
//
// +kubebuilder:validation:XValidation:rule="!has(self.soak) || has(self.follow) && size(self.follow) > 0",message="soak requires follow"
// +kubebuilder:validation:XValidation:rule="!has(self.commitStatus) || has(self.credentialsSecretRef)",message="commitStatus requires credentialsSecretRef"
type GitSyncSpec struct {
	// repo is an https:// or ssh:// URL, user@host:path, owner/name (on github.com), or the
	// absolute path of a local repository.
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:XValidation:rule="self.matches('^([A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+|(https?|ssh)://[^/].*|[A-Za-z0-9_.-]+@[A-Za-z0-9_.-]+:.+|file:///.*|/.*)$')",message="repo must be an https:// or ssh:// URL, user@host:path, owner/name or an absolute path"
	// +kubebuilder:validation:XValidation:rule="!self.matches('^(https?://[^/]*|ssh://[^/]*:[^/]*)@') || self.matches('^https?://[A-Za-z0-9._-]{1,50}@(bitbucket[.]org/|[^/@]+/(.*/)?_git/)')",message="repo must not contain credentials; use credentialsSecretRef"
	// +required
	Repo string `json:"repo"`
	// branch is the branch to follow and commit to. Defaults to the repository's default branch.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^([^\s-]\S*)?$`
	// +optional
	Branch string `json:"branch,omitempty"`
	// path is the folder that holds the definition files.
	// +kubebuilder:default=addons
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="!self.matches('^/|(^|/)[.][.](/|$)')",message="path must be relative to the repository root and must not contain .."
	// +optional
	Path string `json:"path,omitempty"`
	// recursive also reads the definitions in subfolders of path. Other YAML files there, such as
	// manifests and values, are ignored.
	// +optional
	Recursive bool `json:"recursive,omitempty"`
	// cluster is this cluster's name in the clusters file. The definitions that have the field clusters require it.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-zA-Z0-9]([-._a-zA-Z0-9]*[a-zA-Z0-9])?)?$`
	// +optional
	Cluster string `json:"cluster,omitempty"`
	// clustersFile is the path of the clusters file in the repository. Defaults to clusters.yaml.
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="!self.matches('^/|(^|/)[.][.](/|$)')",message="clustersFile must be relative to the repository root and must not contain .."
	// +optional
	ClustersFile string `json:"clustersFile,omitempty"`
	// interval is the time between polls of the repository.
	// +kubebuilder:default="3m"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="interval must be a duration of at least 1s, such as 3m"
	// +optional
	Interval *metav1.Duration `json:"interval,omitempty"`
	// credentialsSecretRef names a Secret in Fairlead's namespace with the repository's credentials. For HTTPS, set
	// the key token, or the keys username and password. For SSH, set identity and known_hosts. For a GitHub App,
	// set githubAppID or githubAppClientID, githubAppPrivateKey, and githubAppInstallationID or githubAppInstallationOwner.
	// The Secret may also hold a CA certificate in ca.crt (or caFile), and a client certificate in tls.crt and tls.key.
	// +optional
	CredentialsSecretRef *SecretRef `json:"credentialsSecretRef,omitempty"`
	// webhookSecretRef names a Secret in Fairlead's namespace whose key "token" authenticates
	// push webhooks.
	// +optional
	WebhookSecretRef *SecretRef `json:"webhookSecretRef,omitempty"`
	// commitStatus posts a status on each commit that changes an add-on, with the credentials of
	// credentialsSecretRef.
	// +optional
	CommitStatus *CommitStatus `json:"commitStatus,omitempty"`
	// requirePullRequest turns each edit from the console or the API into a pull request, even if the credentials
	// may push to the branch. By default, only an edit that the branch refuses becomes one.
	// +optional
	RequirePullRequest bool `json:"requirePullRequest,omitempty"`
	// branchPrefix begins the names of the branches for pull requests. Set it if the host has a rule for branch names.
	// Defaults to fairlead-.
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:Pattern=`^(([A-Za-z0-9_][-A-Za-z0-9_]*[./])*([A-Za-z0-9_][-A-Za-z0-9_]*)?)$`
	// +optional
	BranchPrefix string `json:"branchPrefix,omitempty"`
	// committerEmail is the committer's address in the commits that Fairlead writes, and the author's unless that person
	// has signed in with an address. Set it if the host has a rule for these addresses. Defaults to fairlead@localhost.
	// +kubebuilder:validation:MaxLength=254
	// +kubebuilder:validation:Pattern=`^([^\s<>@]+@[^\s<>@]+)?$`
	// +optional
	CommitterEmail string `json:"committerEmail,omitempty"`
	// serviceAccountRef confines every Addon of this GitSync to the permissions of a ServiceAccount. A definition
	// cannot name another account, or take over an Addon that has another account or none.
	// +optional
	ServiceAccountRef *ServiceAccountRef `json:"serviceAccountRef,omitempty"`
	// follow names the clusters that must run a change to an add-on before this cluster applies it.
	// +kubebuilder:validation:MaxItems=8
	// +listType=map
	// +listMapKey=name
	// +optional
	Follow []FollowedCluster `json:"follow,omitzero"`
	// peers names further clusters to show on the Clusters page and in `fairlead clusters`. No change waits for them.
	// The list may include this cluster.
	// +kubebuilder:validation:MaxItems=100
	// +listType=map
	// +listMapKey=name
	// +optional
	Peers []FollowedCluster `json:"peers,omitzero"`
	// soak is how long each followed cluster must have run a change while healthy, such as 2h. Defaults to 0s.
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]{1,5}(h|m|s)){1,3}$')",message="soak must be a duration in hours, minutes and seconds, such as 48h or 1h30m"
	// +optional
	Soak string `json:"soak,omitempty"`
	// approveUntested makes a change wait for approval if a followed cluster cannot test it, because only this cluster
	// has it. If it is false, such a change is applied with a note in the add-on's history. Defaults to true.
	// +optional
	ApproveUntested *bool `json:"approveUntested,omitempty"`
	// windows allow changes to this GitSync's add-ons only while one of them is open.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	Windows []Window `json:"windows,omitzero"`
	// approveRemoval approves the Addon deletions that are listed in status.pendingRemoval. Set it to the value of
	// status.pendingRemoval.hash.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	ApproveRemoval string `json:"approveRemoval,omitempty"`
}

// CommitStatus configures the statuses that a GitSync posts on commits.
type CommitStatus struct {
	// provider is the kind of git host. Use gitea for Forgejo.
	// +kubebuilder:validation:Enum=github;gitlab;gitea
	// +required
	Provider string `json:"provider"`
	// cluster is this cluster's name in a status, such as production in fairlead/production/ADDON. Clusters that
	// share a repository need different names.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-zA-Z0-9]([-._a-zA-Z0-9]*[a-zA-Z0-9])?$`
	// +required
	Cluster string `json:"cluster"`
	// apiURL is the root of the host's API, such as https://git.example/gitlab/api/v4. By default it is derived
	// from repo.
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[^/@?#]+(/[^?#]*)?$')",message="apiURL must begin with https:// or http://, and have no credentials or query"
	// +optional
	APIURL string `json:"apiURL,omitempty"`
}

// GitSyncStatus is the result of the latest sync. Only the GitSync's workflow writes it.
type GitSyncStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// observedInputs identifies the metadata.generation and the value of the rendimiento.ai/refresh annotation that
	// this status reflects.
	// +optional
	ObservedInputs string `json:"observedInputs,omitempty"`
	// observedResourceVersion is the metadata.resourceVersion at which observedInputs was read. This status answers every
	// request up to that version.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	ObservedResourceVersion string `json:"observedResourceVersion,omitempty"`
	// sequence increases with every status write, so that an outdated write cannot overwrite a newer status.
	// +optional
	Sequence int64 `json:"sequence,omitempty"`
	// branch is the branch that was read.
	// +optional
	Branch string `json:"branch,omitempty"`
	// commit is the commit that was last synced.
	// +optional
	Commit string `json:"commit,omitempty"`
	// syncedAt is the time at which status.commit was synced.
	// +optional
	SyncedAt *metav1.Time `json:"syncedAt,omitempty"`
	// definitions is the number of valid definition files.
	// +optional
	Definitions int `json:"definitions,omitempty"`
	// applied lists the Addons created or updated for this commit.
	// +listType=atomic
	// +optional
	Applied []string `json:"applied,omitempty"`
	// removed lists the Addons deleted for this commit.
	// +listType=atomic
	// +optional
	Removed []string `json:"removed,omitempty"`
	// invalid lists the first 100 definition files that were skipped because of an error. Their Addons are retained.
	// +listType=atomic
	// +optional
	Invalid []InvalidFile `json:"invalid,omitempty"`
	// unread lists the first 100 definition files under spec.path that the sync does not read, such as files in a
	// subfolder when spec.recursive is not set. If skipping a file would delete an existing Addon, the Addon is
	// retained and the file is listed in status.invalid instead.
	// +listType=atomic
	// +optional
	Unread []InvalidFile `json:"unread,omitempty"`
	// pendingRemoval is a removal that is waiting for approval, because it would delete several Addons and more
	// than 30% of those that this GitSync manages.
	// +optional
	PendingRemoval *PendingRemoval `json:"pendingRemoval,omitempty"`
	// heldUninstalls lists the uninstalls that wait for the followed clusters, or for approval.
	// +listType=atomic
	// +optional
	HeldUninstalls []HeldUninstall `json:"heldUninstalls,omitempty"`
	// uninstalled lists the last 100 add-ons that a commit uninstalled, for the clusters that follow this one.
	// +listType=atomic
	// +optional
	Uninstalled []UninstallRecord `json:"uninstalled,omitempty"`
	// pins lists the first 500 fields with which an override chooses an add-on's source for this cluster.
	// +listType=atomic
	// +optional
	Pins []Pin `json:"pins,omitempty"`
	// unselected names the first 500 add-ons whose definitions do not select this cluster.
	// +listType=atomic
	// +optional
	Unselected []string `json:"unselected,omitempty"`
	// warning is set if spec.cluster is not the installation's --cluster-name, although the clusters file has an entry
	// of that name. It blocks nothing.
	// +optional
	Warning string `json:"warning,omitempty"`
	// conditions holds the Ready condition.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// InvalidFile is a definition file that could not be applied.
type InvalidFile struct {
	// file is the path in the repository.
	File string `json:"file"`
	// message gives the cause, and the line if it is known.
	Message string `json:"message"`
	// addon is the add-on that the file defines, as far as that can be determined.
	// +optional
	Addon string `json:"addon,omitempty"`
	// duplicate is true if another file defines that add-on, so that skipping this one does not affect it.
	// +optional
	Duplicate bool `json:"duplicate,omitempty"`
}

// Pin is a field of an add-on's source that an override sets.
type Pin struct {
	// addon is the add-on's name.
	Addon string `json:"addon"`
	// field is helm.chart, helm.version, git.path, git.revision, oci.tag, oci.semver or oci.digest.
	Field string `json:"field"`
	// value is the field's value in this cluster.
	Value string `json:"value"`
}

// PendingRemoval is a set of Addon deletions that needs approval.
type PendingRemoval struct {
	// hash identifies this set of deletions. Copy it to spec.approveRemoval to approve them.
	Hash string `json:"hash"`
	// addons lists the Addons that would be deleted.
	// +listType=atomic
	Addons []string `json:"addons"`
	// uninstall lists the Addons whose objects would be deleted as well.
	// +listType=atomic
	// +optional
	Uninstall []string `json:"uninstall,omitempty"`
	// since is the last commit that was synced with no removal pending.
	// +optional
	Since string `json:"since,omitempty"`
}

// HeldUninstall is an uninstall that waits for the followed clusters, or for approval.
type HeldUninstall struct {
	// addon is the add-on whose definition was deleted.
	Addon string `json:"addon"`
	// commit brought the deletion to the branch.
	Commit string `json:"commit"`
	// author is who deleted the definition.
	// +optional
	Author string `json:"author,omitempty"`
	// since is when the wait began.
	Since metav1.Time `json:"since"`
	// with lists the first 100 add-ons that changed in the same poll. The uninstall also waits for their soak.
	// +listType=atomic
	// +optional
	With []string `json:"with,omitempty"`
	// listed is the digest of the objects to delete, if this cluster has proposed the uninstall.
	// +optional
	Listed string `json:"listed,omitempty"`
	// message says what the uninstall waits for.
	Message string `json:"message"`
	// cause is Untested or Stalled if the wait does not end without a person.
	// +optional
	Cause HoldCause `json:"cause,omitempty"`
}

// UninstallRecord is an uninstall that a commit requested.
type UninstallRecord struct {
	// addon is the add-on's name.
	Addon string `json:"addon"`
	// finishedAt is when the Addon was first seen to be gone.
	// +optional
	FinishedAt *metav1.Time `json:"finishedAt,omitempty"`
	// reverted is true if the definition has since been restored.
	// +optional
	Reverted bool `json:"reverted,omitempty"`
}

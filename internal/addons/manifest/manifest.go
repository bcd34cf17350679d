// Package manifest parses, orders and serializes rendered Kubernetes objects and hooks, and interprets their Helm,
// Argo CD and Flux annotations.
package manifest

import "k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

// Set is the output of one render.
type Set struct {
	// Objects are in render order. See Stages for the install order.
	Objects []Object
	// Hooks are in execution order. For a chart, that is by weight, name and kind.
	Hooks []Hook
	// Skipped lists the objects that are in the source but left out of Objects. A live object with one of these
	// IDs is not pruned. The list includes a manifest folder's hooks, the folder's objects that an annotation
	// excludes, and CRDs if the CRD policy is Skip.
	Skipped []ID
	// Sensitive are the secret values in the set that came from decryption, substitution, valuesFrom or lookup.
	// They are stored with the set, so that they can still be masked after their source has changed or become
	// unavailable.
	Sensitive [][]byte
	// Inflated caches the rendered output of a kustomization's helmCharts, keyed by a digest of their inputs,
	// so that randomly generated values do not change between renders.
	Inflated map[string]string
}

// Object is a rendered object. Treat it as immutable.
type Object struct {
	*unstructured.Unstructured

	// Source is the template or file, such as chart/templates/name.yaml.
	Source string
	// CRD marks objects from a chart's crds folder, which Helm installs first.
	CRD bool
	// Folder marks objects that come from the manifest folder of an add-on that also has a chart. They are not
	// part of the Helm release.
	Folder bool
	// Shared objects are created if missing and never updated.
	Shared bool
	// Warning describes a tolerated mistake in the manifest, such as a duplicate key.
	Warning string
	// Generated is a comma-separated list of the Secret's keys that the chart fills with random values. It is set
	// only if this render may have changed those values, as a Helm upgrade can.
	Generated string
	// Derived marks the object's values that depend on a secret, in an internal format. It is empty if the render
	// had no secret inputs, or if Fairlead 0.3.0 or earlier stored it.
	Derived string
	// GeneratedMarks is like Derived, for the values that depend on a random value in a Secret's data. It is separate because
	// promotion's digests depend on Derived. It is empty if the chart has no such values, or if Fairlead 0.13.0 or earlier stored it.
	GeneratedMarks string
}

// Marks returns the marks of all values that people must not see. Where both kinds mark a line, the later one counts, which
// covers the line's random parts too.
func (o Object) Marks() string { return o.GeneratedMarks + o.Derived }

// Event is a value of the helm.sh/hook annotation.
type Event string

// The supported hook events.
const (
	PreInstall  Event = "pre-install"
	PostInstall Event = "post-install"
	PreUpgrade  Event = "pre-upgrade"
	PostUpgrade Event = "post-upgrade"
	PreDelete   Event = "pre-delete"
	PostDelete  Event = "post-delete"

	PreRollback  Event = "pre-rollback"
	PostRollback Event = "post-rollback"
)

// DeletePolicy is a value of the helm.sh/hook-delete-policy annotation.
type DeletePolicy string

// The delete policies of Helm.
const (
	BeforeHookCreation DeletePolicy = "before-hook-creation"
	HookSucceeded      DeletePolicy = "hook-succeeded"
	HookFailed         DeletePolicy = "hook-failed"
)

// LogPolicy is a value of the helm.sh/hook-output-log-policy annotation.
type LogPolicy string

// The log policies of Helm.
const (
	LogSucceeded LogPolicy = "hook-succeeded"
	LogFailed    LogPolicy = "hook-failed"
)

// Hook is an object that is created at lifecycle events. It is not in the add-on's inventory, the list of objects
// that the add-on owns.
type Hook struct {
	Object

	Events []Event
	Weight int
	// DeletePolicies is never empty: BeforeHookCreation is the default.
	DeletePolicies []DeletePolicy
	LogPolicies    []LogPolicy
}

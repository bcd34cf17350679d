package kube

import (
	"encoding/json"
	"maps"
	"path"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// This file records an object's original identity in an annotation, so that a restored copy can be recognized.
// Kubernetes assigns a new UID when an object is restored, and most tools drop its status, but all of them retain
// annotations.

const (
	// AnnotationOrigin holds an Origin as JSON.
	AnnotationOrigin = crawl.AnnotationOrigin
	// AnnotationSkipWait skips the wait after a restore if its value is "true". See Wait.
	AnnotationSkipWait = "fairlead.example.com/skip-restore-wait"
	// Wait is the longest time that a restored object waits, from its creation, for the related objects in the
	// same backup to be restored too. For example, a ProxyPool waits for its Proxies.
	Wait = 10 * time.Minute
	// RestorePollInterval is the time between checks during Wait.
	RestorePollInterval = 3 * time.Second
	// UnknownUID is recorded as the original UID of a restored object that was backed up without the origin
	// annotation.
	UnknownUID types.UID = "unknown"
)

// Origin identifies the original of an object.
type Origin struct {
	// Name includes the namespace, if there is one.
	Name string    `json:"name"`
	UID  types.UID `json:"uid"`
	// Cluster is the cluster ID that a Proxy's instances are tagged with. It is empty for other kinds.
	Cluster string `json:"cluster,omitempty"`
}

// OriginOf returns the recorded origin of o. It is zero if there is none, or if o was copied under
// another name, which makes it a new object.
func OriginOf(o metav1.Object) Origin {
	var recorded Origin
	if json.Unmarshal([]byte(o.GetAnnotations()[AnnotationOrigin]), &recorded) != nil || recorded.Name != nameOf(o) {
		return Origin{}
	}

	return recorded
}

// SetOrigin records the origin of o in its annotation, and reports whether the recorded origin changed. The caller
// must write o to the cluster.
func SetOrigin(o metav1.Object, uid types.UID, cluster string) bool {
	want := Origin{Name: nameOf(o), UID: uid, Cluster: cluster}
	if OriginOf(o) == want {
		return false
	}
	data, _ := json.Marshal(want) // cannot fail for strings
	annotations := map[string]string{}
	maps.Copy(annotations, o.GetAnnotations())
	annotations[AnnotationOrigin] = string(data)
	o.SetAnnotations(annotations)

	return true
}

// IsRestored reports whether o was restored from an earlier object with the same name.
func IsRestored(o metav1.Object) bool {
	uid := OriginOf(o).UID
	return uid != "" && uid != o.GetUID()
}

// MayWaitForRestore reports whether o, assuming that it is a restored copy, should still wait for the rest of its backup.
func MayWaitForRestore(o metav1.Object, now time.Time) bool {
	return o.GetAnnotations()[AnnotationSkipWait] != "true" && now.Before(RestoreWaitEnd(o))
}

// RestoreWaitEnd returns the time at which o stops waiting for the rest of its backup.
func RestoreWaitEnd(o metav1.Object) time.Time { return o.GetCreationTimestamp().Add(Wait) }

// RestoreWaitRemedy returns text for the end of a status message, which says when the wait ends and how to skip it.
func RestoreWaitRemedy(o metav1.Object) string {
	return "the wait ends at " + RestoreWaitEnd(o).UTC().Format(time.TimeOnly) + " UTC, or with the annotation " + AnnotationSkipWait + "=true"
}

func nameOf(o metav1.Object) string { return path.Join(o.GetNamespace(), o.GetName()) }

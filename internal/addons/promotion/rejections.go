package promotion

import (
	"encoding/json"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// AnnotationRejections on an Addon records its own values that a followed cluster has rejected, so that the rejection
// outlives that cluster's records. The value is a JSON object with digests by cluster name, in the format of Encode.
const AnnotationRejections = "fairlead.rendimiento.ai/rejections"

// maxRejections bounds the digests for one cluster. A first install has an edit for each of its fields.
const maxRejections = 512

// Rejections has the digests of the rejected edits, by the name of the followed cluster.
type Rejections map[string]Content

// RejectionsOf returns the rejections that are recorded on a.
func RejectionsOf(a *addons.Addon) Rejections {
	var encoded map[string]string

	_ = json.Unmarshal([]byte(a.Annotations[AnnotationRejections]), &encoded) // a missing or damaged annotation records none

	r := Rejections{}
	for cluster, digests := range encoded {
		r[cluster] = Decode(digests)
	}

	return r
}

// Add records rejected edits of one cluster. If the list is full, they displace earlier ones.
func (r Rejections) Add(cluster string, edits Content) {
	all := slices.Concat(sets.List(edits), sets.List(r[cluster].Difference(edits)))
	if len(all) > 0 {
		r[cluster] = sets.New(all[:min(len(all), maxRejections)]...)
	}
}

// RecordedOn reports whether a has just these rejections.
func (r Rejections) RecordedOn(a *addons.Addon) bool {
	return maps.EqualFunc(r, RejectionsOf(a), Content.Equal)
}

// Record sets the annotation, or removes it if there are no rejections.
func (r Rejections) Record(a *addons.Addon) {
	encoded := map[string]string{}
	for cluster, edits := range r {
		encoded[cluster] = Encode(edits)
	}

	data, _ := json.Marshal(encoded) // a map of strings cannot fail
	metav1.SetMetaDataAnnotation(&a.ObjectMeta, AnnotationRejections, string(data))

	if len(r) == 0 {
		delete(a.Annotations, AnnotationRejections)
	}
}

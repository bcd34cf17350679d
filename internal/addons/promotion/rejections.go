package promotion

import (
	"encoding/json"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// AnnotationRejections on an Addon records its pending edits that a followed cluster has rejected, so that the rejection
// outlives that cluster's Addon. The value is a JSON object with digests by cluster name, in the format of Encode.
const AnnotationRejections = "fairlead.rendimiento.ai/rejections"

// AnnotationUnsoaked on an Addon with a version range records the chart versions that a followed cluster has had without
// soaking them. They are not pending here while that cluster reports them, because the range resolves to an earlier one.
// The value has the format of AnnotationRejections.
const AnnotationUnsoaked = "fairlead.rendimiento.ai/unsoaked-versions"

// maxRejections bounds the digests for one cluster. A first install has an edit for each of its inputs.
const maxRejections = 256

// Rejections has the keys of the rejected edits, by the name of the followed cluster.
type Rejections map[string]Content

// RejectionsOf returns the rejections that are recorded on a.
func RejectionsOf(a *addons.Addon) Rejections {
	return decodeRejections(a.Annotations[AnnotationRejections])
}

// UnsoakedOf returns the unsoaked chart versions that are recorded on a.
func UnsoakedOf(a *addons.Addon) Rejections {
	return decodeRejections(a.Annotations[AnnotationUnsoaked])
}

func decodeRejections(annotation string) Rejections {
	var encoded map[string]string

	_ = json.Unmarshal([]byte(annotation), &encoded) // a missing or damaged annotation records none

	r := Rejections{}
	for cluster, digests := range encoded {
		r[cluster] = Decode(digests)
	}

	return r
}

// Set replaces the rejections of one cluster.
func (r Rejections) Set(cluster string, edits Content) {
	delete(r, cluster)

	if len(edits) > 0 {
		r[cluster] = sets.New(sets.List(edits)[:min(len(edits), maxRejections)]...)
	}
}

// RecordedOn reports whether a has just these rejections.
func (r Rejections) RecordedOn(a *addons.Addon) bool {
	return maps.EqualFunc(r, RejectionsOf(a), Content.Equal)
}

// Record sets the annotation, or removes it if there are no rejections.
func (r Rejections) Record(a *addons.Addon) { r.recordAs(a, AnnotationRejections) }

// RecordUnsoaked is Record for AnnotationUnsoaked.
func (r Rejections) RecordUnsoaked(a *addons.Addon) { r.recordAs(a, AnnotationUnsoaked) }

func (r Rejections) recordAs(a *addons.Addon, annotation string) {
	encoded := map[string]string{}
	for cluster, edits := range r {
		encoded[cluster] = Encode(edits)
	}

	data, _ := json.Marshal(encoded) // a map of strings cannot fail
	metav1.SetMetaDataAnnotation(&a.ObjectMeta, annotation, string(data))

	if len(r) == 0 {
		delete(a.Annotations, annotation)
	}
}

// key identifies an edit in Rejections. Removing a value differs from setting it.
func (e edit) key() Digest {
	if e.removes {
		return ^e.Digest
	}

	return e.Digest
}

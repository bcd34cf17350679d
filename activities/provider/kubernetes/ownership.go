package kubernetes

import (
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
)

// Labels that select instances.
const (
	labelManaged   = "crawl.example.com/managed"
	labelUID       = "crawl.example.com/proxy-operator-uid"
	labelClusterID = "crawl.example.com/cluster-id"
	labelProvider  = "crawl.example.com/provider"
)

// Annotations that hold the remaining instance metadata.
const (
	annotationNamespace   = "crawl.example.com/proxy-namespace"
	annotationName        = "crawl.example.com/proxy-name"
	annotationIncarnation = "crawl.example.com/incarnation"
	annotationHash        = "crawl.example.com/spec-hash"
)

// objectMeta returns the metadata for the pod and the Secret of req.
func (p *Provider) objectMeta(req provider.Request) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace: key(req.ID).Namespace,
		Name:      req.Name,
		Labels: map[string]string{
			labelManaged:   "true",
			labelUID:       req.Owner.UID,
			labelClusterID: req.Owner.ClusterID,
			labelProvider:  p.name,
		},
		Annotations: map[string]string{
			annotationNamespace:   req.Owner.Namespace,
			annotationName:        req.Owner.Name,
			annotationIncarnation: strconv.FormatInt(req.Incarnation, 10),
			annotationHash:        req.Hash,
		},
	}
}

// owned reports whether o's labels mark it as the pod or Secret of an instance that has this cluster's ID. The
// provider never modifies any other object, even one with an instance's name. The exception is an object that
// Fairlead adopts from the operator that it replaces; see adoptable.
func (p *Provider) owned(o client.Object) bool {
	l := o.GetLabels()
	return l[labelManaged] == "true" && l[labelUID] != "" && l[labelClusterID] == p.clusterID
}

// instanceFromMeta returns the instance that o's metadata describes. It leaves the instance's State unset.
func instanceFromMeta(o client.Object, suffix string) provider.Instance {
	l, a := o.GetLabels(), o.GetAnnotations()
	incarnation, _ := strconv.ParseInt(a[annotationIncarnation], 10, 64) // An invalid value yields 0, which means unknown.
	return provider.Instance{
		ID:          provider.ID{Place: o.GetNamespace() + suffix, Name: o.GetName()},
		ProviderID:  "namespaces/" + o.GetNamespace() + "/pods/" + o.GetName(),
		Owner:       provider.Owner{Namespace: a[annotationNamespace], Name: a[annotationName], UID: l[labelUID], ClusterID: l[labelClusterID]},
		Incarnation: incarnation,
		Hash:        a[annotationHash],
		CreatedAt:   o.GetCreationTimestamp().UTC().Truncate(time.Second),
	}
}

// withUID keeps a deletion from affecting a newer object of the same name.
func withUID(uid types.UID) client.Preconditions { return client.Preconditions{UID: &uid} }

package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// AnnotationTakeover on the kube-system namespace holds a Takeover as JSON.
	AnnotationTakeover = "fairlead.example.com/takeover"
	// orphanHold is how long instances that have no Proxy are retained after a restore. It gives the operator
	// time to notice that the backup was incomplete or outdated.
	orphanHold = 24 * time.Hour
)

// Takeover records that this cluster manages the proxy instances that another cluster created, for example
// after a restore from backup.
type Takeover struct {
	// ClusterID is the other cluster's ID, with which the instances are labeled.
	ClusterID string `json:"clusterID"`
	// By is the Identity (the UID of the kube-system namespace) of the cluster that took over. A cluster with a
	// different Identity ignores the annotation, so copying the annotation to another cluster has no effect.
	By string `json:"by"`
	// Finished is when the restore finished, or zero while it is in progress.
	Finished time.Time `json:"finished,omitzero"`
}

// HoldsOrphans reports whether an instance without a Proxy must be retained, because its Proxy
// may still be restored.
func (t Takeover) HoldsOrphans(now time.Time) bool {
	return t.ClusterID != "" && (t.Finished.IsZero() || now.Before(t.Finished.Add(orphanHold)))
}

// ClusterID returns the ID that this cluster records on instances: Takeover.ClusterID after a takeover, and
// otherwise the cluster's Identity. The returned Takeover is zero if there was none.
func ClusterID(ctx context.Context, r client.Reader) (string, Takeover, error) {
	var ns corev1.Namespace
	if err := r.Get(ctx, client.ObjectKey{Name: metav1.NamespaceSystem}, &ns); err != nil {
		return "", Takeover{}, fmt.Errorf("read the cluster ID from namespace kube-system: %w", err)
	}
	var t Takeover
	if json.Unmarshal([]byte(ns.Annotations[AnnotationTakeover]), &t) != nil || t.By != string(ns.UID) || t.ClusterID == "" {
		return string(ns.UID), Takeover{}, nil
	}
	return t.ClusterID, t, nil
}

// TakeOver records a Takeover, which sets this cluster's ID to id. The finished parameter is when the restore
// finished; pass the zero time while it is in progress. Running workers adopt the ID within seconds, unless they
// were started with --cluster-id.
func TakeOver(ctx context.Context, c client.Client, id string, finished time.Time) error {
	own, err := Identity(ctx, c)
	if err != nil {
		return err
	}
	value, err := json.Marshal(Takeover{ClusterID: id, By: own, Finished: finished.UTC().Truncate(time.Second)})
	if err != nil {
		return fmt.Errorf("encode the cluster ID: %w", err)
	}
	quoted, _ := json.Marshal(string(value)) // cannot fail for a string
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%s}}}`, AnnotationTakeover, quoted)
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem}}
	if err := c.Patch(ctx, ns, client.RawPatch(types.MergePatchType, patch), FieldOwner); err != nil {
		return fmt.Errorf("record the cluster ID on namespace kube-system (if the cluster forbids that, run the workers with --cluster-id=%s): %w", id, err)
	}
	return nil
}

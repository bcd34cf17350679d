package proxy

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/proxies/secrets"
)

// This file builds the provider request that describes the instance a Proxy should have. It also supplies the cluster
// ID that is recorded on instances.

// +kubebuilder:rbac:groups="",resources=secrets,verbs=get

// Cluster is the value of --cluster-id. If it is empty, the ID is read from the cluster.
type Cluster string

// ID returns the ID that is recorded on instances.
func (c Cluster) ID(ctx context.Context, r client.Reader) (string, error) {
	if c != "" {
		return string(c), nil
	}
	id, _, err := kube.ClusterID(ctx, r)
	return id, err
}

// DesiredRequest builds the provider request for p. It reads the Secrets of p, and computes the hash that shows whether
// an existing instance still matches the spec and Secrets. The caller must set the request's Place, Incarnation,
// InsertNumber and Owner.ClusterID fields.
func DesiredRequest(ctx context.Context, r client.Reader, p *crawl.Proxy) (provider.Request, error) {
	userData, err := secrets.UserData(ctx, r, p)
	if err != nil {
		return provider.Request{}, err
	}
	cred, err := secrets.ForProxy(ctx, r, p)
	if err != nil {
		return provider.Request{}, err
	}
	hash, err := provider.Hash(p.InstanceUID(), &p.Spec, userData, cred)
	if err != nil {
		return provider.Request{}, err
	}
	return provider.Request{
		ID:          provider.ID{Name: provider.InstanceName(p.InstanceUID())},
		Owner:       provider.Owner{Namespace: p.Namespace, Name: p.Name, UID: p.InstanceUID()},
		Hash:        hash,
		Spec:        p.Spec,
		UserData:    userData,
		Credentials: cred,
	}, nil
}

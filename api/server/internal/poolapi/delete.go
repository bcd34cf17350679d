package poolapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/status/timeline"
)

func (s Routes) deletePool(r *http.Request) (result apiclient.PoolDeletion, err error) {
	query := httpapi.ParametersOf(r, "dryRun")
	dryRun := query.Boolean("dryRun")
	if query.Err != nil {
		return result, query.Err
	}
	pool, err := s.getUnmanaged(r.Context(), keyOf(r))
	if err != nil {
		return result, err
	}
	secret, err := s.importedSecret(r.Context(), pool)
	if err != nil {
		return result, err
	}
	result.Members = len(s.members(keyOf(r)))
	result.Summary = fmt.Sprintf("Deleting pool %s removes its proxies (%d) without waiting for their leases.", keyOf(r), result.Members)
	switch {
	case secret != nil:
		result.ListSecret = secret.Name
		result.Summary += " The imported list and its passwords, in Secret " + secret.Name + ", are deleted too."
	case pool.ListSecretName() != "":
		result.Summary += " Secret " + pool.ListSecretName() + " is retained, because it was not imported for this pool alone."
	case pool.Spec.List == nil:
		result.Summary += " Their instances and addresses are released."
	}
	c := s.Client
	if dryRun != nil && *dryRun {
		c = client.NewDryRunClient(c)
	}
	// A caller that disconnects must not leave the passwords behind.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), httpapi.KubeWriteTimeout)
	defer cancel()
	if err := deleteAs(ctx, c, pool, httpapi.CallerOf(r).Name); err != nil || secret == nil {
		return result, err
	}
	if err := c.Delete(ctx, secret, client.Preconditions{ResourceVersion: &secret.ResourceVersion}); client.IgnoreNotFound(err) != nil {
		return result, httpapi.NewError(http.StatusConflict, "secret_retained", "Secret "+secret.Name+" cannot be deleted with its pool: "+err.Error())
	}
	return result, nil
}

// importedSecret returns the Secret of the pool's list if an import stored it and no other pool reads it, or nil.
func (s Routes) importedSecret(ctx context.Context, pool *crawl.ProxyPool) (*corev1.Secret, error) {
	if pool.ListSecretName() == "" {
		return nil, nil
	}
	secret := &corev1.Secret{}
	err := s.Client.Get(ctx, client.ObjectKey{Namespace: pool.Namespace, Name: pool.ListSecretName()}, secret)
	if err != nil || !pools.OnlyImported(pool, secret) {
		return nil, client.IgnoreNotFound(err)
	}
	var pools crawl.ProxyPoolList
	if err := s.Client.List(ctx, &pools, client.InNamespace(pool.Namespace)); err != nil {
		return nil, err
	}
	for _, other := range pools.Items {
		if other.Name != pool.Name && other.ListSecretName() == secret.Name && other.DeletionTimestamp.IsZero() {
			return nil, nil
		}
	}
	return secret, nil
}

// deleteAs deletes a pool, after naming the caller on it for the timeline.
func deleteAs(ctx context.Context, c client.Client, pool *crawl.ProxyPool, who string) error {
	marked := pool.DeepCopy()
	metav1.SetMetaDataAnnotation(&marked.ObjectMeta, timeline.AnnotationDeletedBy, who)
	if err := c.Patch(ctx, marked.DeepCopy(), client.MergeFrom(pool)); err != nil {
		return err
	}
	err := c.Delete(ctx, marked, client.Preconditions{UID: &pool.UID})
	if client.IgnoreNotFound(err) == nil {
		return nil
	}
	// Otherwise a later deletion with kubectl would be credited to this caller.
	return errors.Join(err, c.Patch(ctx, pool, client.MergeFrom(marked)))
}

package poolcli

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"example.com/fairlead/api/crawl/secrets"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// fitSecret compresses a list that is too large for a Secret.
func fitSecret(data []byte) ([]byte, error) {
	if len(data) <= corev1.MaxSecretSize {
		return data, nil
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err := w.Write(data)
	if err = errors.Join(err, w.Close()); err == nil && compressed.Len() > corev1.MaxSecretSize {
		err = errors.New("the list exceeds a Secret's 1 MiB even when compressed; split it, or use list.url")
	}
	return compressed.Bytes(), err
}

// store writes the Secret and the pool, and returns the Secret's resourceVersion.
func (i *importer) store(ctx context.Context, data []byte) (string, error) {
	// A server-side dry run comes first, so that a rejected pool leaves the Secret unchanged.
	pool, err := i.writePool(ctx, client.NewDryRunClient(i.cluster))
	if err != nil {
		return "", err
	}
	ref := pool.Spec.List.SecretRef
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: i.namespace, Name: ref.Name}}
	if _, err := controllerutil.CreateOrUpdate(ctx, i.cluster, secret, func() error {
		if secret.ResourceVersion != "" && !secrets.Usable(secret.Labels) {
			return fmt.Errorf("it already exists without the label %s=true; label it, or choose another pool name", crawl.LabelCloudInit)
		}
		metav1.SetMetaDataLabel(&secret.ObjectMeta, crawl.LabelCloudInit, "true")
		if secret.Data == nil {
			secret.Data = map[string][]byte{}
		}
		secret.Data[ref.Key] = data
		return nil
	}); err != nil {
		return "", fmt.Errorf("write Secret %s: %w", ref.Name, err)
	}
	if _, err := i.writePool(ctx, i.cluster); err != nil {
		return "", err
	}
	i.printf("ProxyPool %s/%s reads the list from Secret %s", i.namespace, i.name, ref.Name)
	return secret.ResourceVersion, nil
}

// writePool changes only the format and the fields whose flags are set.
func (i *importer) writePool(ctx context.Context, c client.Client) (*crawl.ProxyPool, error) {
	pool := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: i.namespace, Name: i.name}}
	if _, err := controllerutil.CreateOrPatch(ctx, c, pool, func() error {
		if pool.ResourceVersion == "" {
			pool.Spec.List = &crawl.PoolListSource{SecretRef: &crawl.PoolListSecretRef{Name: i.name + "-list", Key: "list"}}
		} else if pool.ListSecretName() == "" {
			return errors.New("the pool exists and does not read its list from a Secret; choose another name")
		}
		pool.Spec.List.Scheme = cmp.Or(crawl.Scheme(i.scheme), pool.Spec.List.Scheme)
		// Unlike the other settings, the format describes this file, which has been checked with it.
		pool.Spec.List.Format = i.format
		t := &pool.Spec.Template.Spec
		t.MaxLeases, t.Attributes = cmp.Or(i.maxLeases, t.MaxLeases), labels.Merge(t.Attributes, i.attributes)
		if t.Rotating = *cmp.Or(i.rotating, &t.Rotating); !t.Rotating && i.ifStatic != nil {
			return i.ifStatic
		}
		if i.probeURL != "" {
			t.HealthCheck = cmp.Or(t.HealthCheck, &crawl.HealthCheck{})
			t.HealthCheck.URL, t.HealthCheck.URLs, t.HealthCheck.Quorum = i.probeURL, nil, 0
		}
		return nil
	}); err != nil {
		return nil, fmt.Errorf("write ProxyPool %s: %w", i.name, err)
	}
	return pool, nil
}

// wait prints progress until the pool has applied this revision and probed its members.
func (i *importer) wait(ctx context.Context, revision string) error {
	last := "the pool has not been reconciled; check that the starter and worker are running"
	err := wait.PollUntilContextTimeout(ctx, 500*time.Millisecond, i.timeout, true, func(ctx context.Context) (bool, error) {
		var pool crawl.ProxyPool
		if err := i.cluster.Get(ctx, client.ObjectKey{Namespace: i.namespace, Name: i.name}, &pool); err != nil {
			return false, err
		}
		s := pool.Status
		ready := meta.FindStatusCondition(s.Conditions, crawl.ConditionReady)
		if ready == nil || s.ObservedGeneration != pool.Generation || s.List == nil || s.List.Revision != revision {
			return false, nil
		}
		if ready.Message != last {
			last = ready.Message
			i.printf("%s", last)
		}
		if ready.Reason == crawl.ReasonProxiesFailing || ready.Reason == crawl.ReasonInvalidHealthCheck {
			return false, errors.New("the list is imported, but no proxy has passed its health check yet")
		}
		return ready.Status == metav1.ConditionTrue, nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the list is imported, but the pool is not Ready yet: %s", last)
	}
	return err
}

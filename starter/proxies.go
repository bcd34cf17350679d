package starter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/source"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// +kubebuilder:rbac:groups=crawl.example.com,resources=proxies,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch

// secretIndex indexes Proxies by the Secrets that they refer to.
const secretIndex = "spec.secrets"

// SecretMetadata returns the metadata-only type under which Secrets are cached.
func SecretMetadata() *metav1.PartialObjectMetadata {
	m := &metav1.PartialObjectMetadata{}
	m.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind("Secret"))
	m.APIVersion, m.Kind = "v1", "Secret"
	return m
}

// CacheByObject restricts the Secrets in the manager's cache to those with the label crawl.LabelCloudInit.
func CacheByObject() map[client.Object]cache.ByObject {
	return map[client.Object]cache.ByObject{
		SecretMetadata(): {Label: labels.SelectorFromSet(labels.Set{crawl.LabelCloudInit: "true"})},
	}
}

// AddProxies registers the watches on Proxies and their Secrets with mgr.
func AddProxies(ctx context.Context, mgr manager.Manager, signaller *Signaller) error {
	err := mgr.GetFieldIndexer().IndexField(ctx, &crawl.Proxy{}, secretIndex, func(o client.Object) []string {
		p, ok := o.(*crawl.Proxy)
		if !ok {
			return nil
		}
		return p.SecretNames()
	})
	if err != nil {
		return fmt.Errorf("index Proxies by Secret: %w", err)
	}
	single := proxyKind(signaller)
	single.selects = func(p *crawl.Proxy) bool { return !p.Bulk() }
	bulk := &bulkLane{signaller: signaller, cache: mgr.GetClient()}
	return errors.Join(
		addWatch(mgr, single, secretsOf(mgr, single)),
		addWatch(mgr, bulk.kind(), secretsOf(mgr, bulk.kind()), bulk.imports(mgr)),
	)
}

func proxyKind(s *Signaller) kind[*crawl.Proxy] {
	return kind[*crawl.Proxy]{
		resend:    time.Minute,
		name:      "Proxy",
		newObject: func() *crawl.Proxy { return &crawl.Proxy{} },
		inputs:    proxyInputs,
		observed:  func(p *crawl.Proxy) string { return p.Status.ObservedInputs },
		changed:   func(ctx context.Context, k key) error { return s.Changed(ctx, k.proxy()) },
		gone:      func(ctx context.Context, k key) error { return s.Gone(ctx, k.proxy()) },

		lacksFinalizer: func(p *crawl.Proxy) bool {
			return p.Spec.Mode == crawl.ModeManaged && !slices.Contains(p.Finalizers, crawl.Finalizer)
		},
	}
}

func (k key) proxy() wire.ProxyRef {
	return wire.ProxyRef{Namespace: k.Namespace, Name: k.Name, UID: string(k.UID)}
}

func proxyInputs(ctx context.Context, cache client.Reader, p *crawl.Proxy) (string, error) {
	versions := map[string]string{}
	for _, name := range p.SecretNames() {
		s := SecretMetadata()
		err := cache.Get(ctx, types.NamespacedName{Namespace: p.Namespace, Name: name}, s)
		switch {
		case apierrors.IsNotFound(err):
		case err != nil:
			return "", fmt.Errorf("read the version of Secret %s/%s: %w", p.Namespace, name, err)
		default:
			versions[name] = s.ResourceVersion
		}
	}
	return p.Inputs(versions), nil
}

// secretsOf returns a source that enqueues the Proxies that refer to a changed Secret, if k selects them.
func secretsOf(mgr manager.Manager, k kind[*crawl.Proxy]) source.TypedSource[key] {
	referrers := func(ctx context.Context, s *metav1.PartialObjectMetadata) (keys []key) {
		var list crawl.ProxyList
		// A list from the cache fails only while the manager stops. The client would also fail for a lost namespace.
		_ = mgr.GetCache().List(ctx, &list, client.InNamespace(s.Namespace), client.MatchingFields{secretIndex: s.Name}, client.UnsafeDisableDeepCopy)
		for i := range list.Items {
			if p := &list.Items[i]; k.selects(p) {
				keys = append(keys, keyOf(p))
			}
		}
		return keys
	}
	return source.TypedKind(mgr.GetCache(), SecretMetadata(), handler.TypedEnqueueRequestsFromMapFunc(referrers))
}

package proxies_test

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/proxies/replace"
	"example.com/fairlead/temporal/wire"
)

// racingProxyClient simulates a concurrent write by calling beforePatch once, just before its next patch.
type racingProxyClient struct {
	client.Client
	beforePatch func(ctx context.Context, c client.Client) error
}

func (o *racingProxyClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	if first := o.beforePatch; first != nil {
		o.beforePatch = nil
		if err := first(ctx, o.Client); err != nil {
			return err
		}
	}
	return o.Client.Patch(ctx, obj, patch, opts...)
}

func newClientWithProxy(t *testing.T) (client.Client, *crawl.Proxy) {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: "crawlers", Name: "demo", UID: "u1"}}
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(p).Build()

	return c, readProxy(t, c)
}

func readProxy(t *testing.T, c client.Client) *crawl.Proxy {
	t.Helper()
	var p crawl.Proxy
	if err := c.Get(t.Context(), client.ObjectKey{Namespace: "crawlers", Name: "demo"}, &p); err != nil {
		t.Fatal(err)
	}
	return &p
}

// annotate returns a write by another client that sets one annotation.
func annotate(key, value string) func(context.Context, client.Client) error {
	return func(ctx context.Context, c client.Client) error {
		var p crawl.Proxy
		if err := c.Get(ctx, client.ObjectKey{Namespace: "crawlers", Name: "demo"}, &p); err != nil {
			return err
		}
		p.Annotations = map[string]string{key: value}
		return c.Update(ctx, &p)
	}
}

func TestWriteConflictsWithAConcurrentRequest(t *testing.T) {
	c, p := newClientWithProxy(t)
	if err := replace.Write(t.Context(), c, p, "first"); err != nil {
		t.Fatal(err)
	}

	if got := readProxy(t, c); got.Annotations[crawl.AnnotationReplace] != "first" || got.ResourceVersion != p.ResourceVersion {
		t.Errorf("stored %v at version %s, returned version %s", got.Annotations, got.ResourceVersion, p.ResourceVersion)
	}

	racing := &racingProxyClient{Client: c, beforePatch: annotate(crawl.AnnotationReplace, "by hand")}
	if err := replace.Write(t.Context(), racing, p, "second"); !apierrors.IsConflict(err) {
		t.Errorf("after a concurrent request: %v", err)
	}

	if got := readProxy(t, c).Annotations[crawl.AnnotationReplace]; got != "by hand" {
		t.Errorf("the concurrent request was overwritten with %q", got)
	}
}

func TestAskRetriesAfterAConflict(t *testing.T) {
	c, _ := newClientWithProxy(t)
	racing := &racingProxyClient{Client: c, beforePatch: annotate("example.com/other", "kept")}
	key := client.ObjectKey{Namespace: "crawlers", Name: "demo"}

	p, err := replace.Request(t.Context(), racing, key, "u1", "first", "")
	if err != nil || p.Annotations[crawl.AnnotationReplace] != "first" {
		t.Fatalf("asked: %v, %v", p, err)
	}

	if got := readProxy(t, c).Annotations; got["example.com/other"] != "kept" || got[crawl.AnnotationReplace] != "first" {
		t.Errorf("stored: %v", got)
	}

	if _, err := replace.Request(t.Context(), c, key, "another", "second", ""); !errors.Is(err, replace.ErrGone) {
		t.Errorf("another object of that name: %v", err)
	}
}

// TestMaxReplaceValueMatchesWire checks that package wire and the API type have the same MaxReplaceValue.
func TestMaxReplaceValueMatchesWire(t *testing.T) {
	if wire.MaxReplaceValue != crawl.MaxReplaceValue {
		t.Errorf("wire says %d, the API type %d", wire.MaxReplaceValue, crawl.MaxReplaceValue)
	}
}

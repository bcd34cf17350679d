//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"helm.sh/helm/v3/pkg/release"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/temporal/wire"
)

// emptyCluster renders charts in this process, for a cluster that has no objects.
type emptyCluster struct{}

func (emptyCluster) Refresh() {}

func (emptyCluster) DeletedSecret(string, string) map[string]any { return nil }

func (emptyCluster) HelmRelease(context.Context, string, string) (*release.Release, error) {
	return nil, nil
}

func (emptyCluster) Capabilities(context.Context) (render.Capabilities, string, error) {
	capabilities, err := render.Offline("", nil)
	return capabilities, "", err
}

func (emptyCluster) Lookup(context.Context, render.Question) (map[string]any, error) {
	return map[string]any{}, nil
}

func (emptyCluster) Scope() manifest.Scope {
	return func(k schema.GroupVersionKind) (namespaced, known bool) { return k.Kind != "Namespace", true }
}

func (emptyCluster) Chart(ctx context.Context, archive []byte, req render.Request) (set manifest.Set, _ []render.Answer, digest render.Digest, err error) {
	chart, err := render.Archive(archive)
	if err != nil {
		return set, nil, digest, err
	}
	result, err := render.Chart(ctx, chart, req)
	if err != nil {
		return set, nil, digest, err
	}

	if digest, err = req.Digest(render.ArchiveDigest(archive)); err == nil {
		set, err = result.Set()
	}
	return set, nil, digest, err
}

// noSignals stands in for Temporal. A simulated add-on is reconciled at every step.
type noSignals struct{ addon.Workflows }

func (noSignals) AddonChanged(context.Context, wire.AddonRef) error { return nil }

// memory stands in for an API server that has one client. Any other method panics.
type memory struct {
	client.WithWatch

	objects map[string]client.Object
}

func (m *memory) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	stored := m.objects[fmt.Sprintf("%T/%s", into, key.Name)]
	if stored == nil {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(stored.DeepCopyObject()).Elem())
	return nil
}

func (m *memory) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	items := reflect.ValueOf(list).Elem().FieldByName("Items")
	for key, o := range m.objects {
		if strings.HasPrefix(key, strings.TrimSuffix(fmt.Sprintf("%T", list), "List")+"/") {
			items.Set(reflect.Append(items, reflect.ValueOf(o.DeepCopyObject()).Elem()))
		}
	}
	return nil
}

func (m *memory) Create(ctx context.Context, o client.Object, _ ...client.CreateOption) error {
	return m.Update(ctx, o)
}

func (m *memory) Update(_ context.Context, o client.Object, _ ...client.UpdateOption) error {
	key := fmt.Sprintf("%T/%s", o, o.GetName())
	if a, ok := o.(*addons.Addon); ok {
		old, exists := m.objects[key].(*addons.Addon)
		if !exists || !reflect.DeepEqual(old.Spec, a.Spec) {
			a.Generation++
		}
		if exists {
			a.Status = old.Status
		}
	}
	m.objects[key], _ = o.DeepCopyObject().(client.Object)
	return nil
}

func (m *memory) Patch(ctx context.Context, o client.Object, _ client.Patch, _ ...client.PatchOption) error {
	return m.Update(ctx, o)
}

func (m *memory) Delete(_ context.Context, o client.Object, _ ...client.DeleteOption) error {
	delete(m.objects, fmt.Sprintf("%T/%s", o, o.GetName()))
	return nil
}

func (m *memory) Status() client.SubResourceWriter { return memoryStatus{objects: m.objects} }

type memoryStatus struct {
	client.SubResourceWriter

	objects map[string]client.Object
}

func (m memoryStatus) Update(_ context.Context, o client.Object, _ ...client.SubResourceUpdateOption) error {
	m.objects[fmt.Sprintf("%T/%s", o, o.GetName())], _ = o.DeepCopyObject().(client.Object)
	return nil
}

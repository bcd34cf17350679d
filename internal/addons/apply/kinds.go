package apply

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

// This file decides which kinds an apply waits for. A CRD may be established only once a later object exists, such as
// the certificate of its conversion webhook, so only an object of its kind makes it a requirement.

const (
	// establishedGrace is how long a sync waits for a CRD that pods may need at their start.
	establishedGrace = 5 * time.Second
	// generatedGrace is how long a sync waits for a kind that a controller generates. After that, the attempt fails, and
	// the sync is retried when the kind is served.
	generatedGrace = 10 * time.Second
	// maxGeneratedGrace ends the wait well before the apply itself times out.
	maxGeneratedGrace = 30 * time.Minute
)

// stagesOf is manifest.Stages with a last stage for the objects whose kind another object may generate.
func stagesOf(objects []manifest.Object, items map[manifest.ID]plan.Item) [][]manifest.Object {
	var served, deferred []manifest.Object

	for _, o := range objects {
		if items[o.ID()].Deferred {
			deferred = append(deferred, o)
		} else {
			served = append(served, o)
		}
	}

	return append(manifest.Stages(served), deferred)
}

// awaitKinds waits for the kinds of objects that are about to be written. It returns an error only for a CRD in `applied`.
func (a *Applier) awaitKinds(ctx context.Context, objects, applied []manifest.Object, items map[manifest.ID]plan.Item) error {
	var generated []schema.GroupVersionKind

	unserved := map[schema.GroupVersionKind]bool{}

	for _, o := range objects {
		kind := o.GroupVersionKind()
		_, err := a.Mapper.RESTMapping(kind.GroupKind(), kind.Version)

		switch item := items[o.ID()]; {
		case !meta.IsNoMatchError(err), isDone(item):
		case item.Deferred:
			generated = append(generated, kind)
		default:
			unserved[kind] = true
		}
	}

	_ = a.waitServed(ctx, generated, min(max(a.ServedWithin, generatedGrace), maxGeneratedGrace)) // each write reports its own missing kind

	if len(unserved) == 0 {
		return nil
	}

	needed := slices.DeleteFunc(slices.Clone(applied), func(crd manifest.Object) bool {
		return !slices.ContainsFunc(servedKinds(crd.Unstructured), func(k schema.GroupVersionKind) bool { return unserved[k] })
	})

	return a.waitForCRDs(ctx, needed)
}

// allowCRDsToStart waits briefly for the CRDs among objects. The add-on's health reports one that is not established.
func (a *Applier) allowCRDsToStart(ctx context.Context, objects []manifest.Object) {
	ctx, cancel := context.WithTimeout(ctx, establishedGrace)
	defer cancel()

	_ = a.waitForCRDs(ctx, objects)
}

// awaitHookKinds waits for those CRDs in `applied` that define a hook's kind. A timeout is not a failure, because an
// earlier hook may be what repairs the CRD.
func (a *Applier) awaitHookKinds(ctx context.Context, hooks []manifest.Hook, applied []manifest.Object) {
	objects := make([]manifest.Object, len(hooks))
	for i, h := range hooks {
		objects[i] = h.Object
	}

	_ = a.awaitKinds(ctx, objects, applied, nil)
}

// isMisplaced reports whether a kind that was unknown in the plan has another scope than the manifest implies.
func (a *Applier) isMisplaced(item plan.Item) bool {
	mapping, err := a.Mapper.RESTMapping(item.ID.GroupKind, item.Version)

	return err == nil && (mapping.Scope.Name() == meta.RESTScopeNameRoot) != (item.ID.Namespace == "")
}

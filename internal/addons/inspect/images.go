package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/storage"
)

// imageForm tells an image from a pattern, such as the "!*:latest" of an admission policy.
var imageForm = regexp.MustCompile(`^(?:[-\w./:@+\[\]]|` + mask.Masked + `)+$`)

// Images returns the container images in the objects and hooks that an add-on last applied, in render order.
func (i *Inspector) Images(ctx context.Context, addon string) ([]api.Image, error) {
	return cached(ctx, i, addon, "/images", func(ctx context.Context, r *release) ([]api.Image, int, error) {
		status := &r.addon.Status
		if status.Sets == nil || status.Sets.Render == "" || status.Summarize().Running == "" && !status.Adopted {
			return nil, 0, nil
		}

		render, err := r.store.Render(ctx, addon, storage.Digest(status.Sets.Render))
		if err != nil {
			return nil, 0, fmt.Errorf("read the applied render: %w", err)
		}
		secrets, err := i.mask(ctx, r)
		if err != nil {
			return nil, 0, err
		}
		var all []api.Image
		for _, o := range render.Set.Objects {
			all = append(all, imagesOf(o, false, secrets)...)
		}
		for _, h := range render.Set.Hooks {
			all = append(all, imagesOf(h.Object, true, secrets)...)
		}
		return all, len(all), nil
	})
}

func imagesOf(o manifest.Object, hook bool, secrets mask.Mask) (all []api.Image) {
	kind := o.GroupVersionKind()
	if manifest.IsDefinition(kind.GroupKind()) {
		return nil
	}
	var hider mask.Hider
	hider.Add(o.Object, o.Derived)
	custom := !scheme.Scheme.IsGroupRegistered(kind.Group)
	walk(hider.Hide(o.Object)["spec"], "spec", func(fields map[string]any, field string) {
		if image := imageIn(fields, field, custom); imageForm.MatchString(image.Image) {
			all = append(all, image)
		}
	})
	if len(all) == 0 {
		return nil
	}
	secrets = secrets.Without(hider.Coincidences())
	name := cmp.Or(o.GetName(), o.GetGenerateName())
	for n := range all {
		image := &all[n]
		image.Image, image.Container, image.Hook = maskImage(image.Image, name, secrets), secrets.Leaf(image.Container), hook
		image.Object = api.Object{Group: kind.Group, Version: kind.Version, Kind: kind.Kind, Namespace: o.GetNamespace(), Name: name}
	}
	return all
}

// walk visits each map in node, with the name of the field or list that holds it. It skips labels and selectors.
func walk(node any, field string, visit func(fields map[string]any, field string)) {
	switch v := node.(type) {
	case []any:
		for _, element := range v {
			walk(element, field, visit)
		}
	case map[string]any:
		visit(v, field)
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if key != "metadata" && !strings.HasSuffix(strings.ToLower(key), "selector") {
				walk(v[key], key, visit)
			}
		}
	}
}

// imageIn goes by field names instead of kinds, because custom resources embed pod templates at any depth or have
// image fields of their own.
func imageIn(fields map[string]any, field string, custom bool) api.Image {
	switch {
	case field == "containers", field == "initContainers":
		return api.Image{Image: textOf(fields["image"]), Container: textOf(fields["name"]), Init: field == "initContainers"}
	case field == "volumes":
		reference, _, _ := unstructured.NestedFieldNoCopy(fields, "image", "reference")
		return api.Image{Image: textOf(reference)}
	case custom:
		return api.Image{Image: cmp.Or(textOf(fields["image"]), textOf(fields["imageName"]))}
	}
	return api.Image{}
}

func textOf(value any) string {
	if hidden, ok := value.(mask.Hidden); ok {
		return hidden.Shown
	}
	text, _ := value.(string)
	return text
}

// maskImage masks an image. A Secret often holds a user name such as postgres, which begins the image's name too.
// That word is shown if the object's name, which is never masked, has it.
func maskImage(image, object string, secrets mask.Mask) string {
	if secrets.Leaf(image) == image {
		return image
	}
	var public []string
	name := path.Base(image)
	for n := 1; n <= len(name) && strings.Contains(object, name[:n]); n++ {
		public = append(public, name[:n])
	}
	return secrets.Without(public).Leaf(image)
}

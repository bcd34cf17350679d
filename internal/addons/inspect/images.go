package inspect

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/storage"
)

// imageForm tells an image from a pattern, such as the "!*:latest" of an admission policy.
var imageForm = regexp.MustCompile(`^(?:[-\w./:@+\[\]]|` + mask.Masked + `)+$`)

// imageList is a result of Images, with what it was computed from. It holds no secret.
type imageList struct {
	images []api.Image
	// resourceVersion is the Addon's. It determines the renders and the inventory, which are immutable, and so secretIDs.
	resourceVersion string
	secretIDs       []manifest.ID
	// secretsDigest identifies the live secrets that were masked.
	secretsDigest [sha256.Size]byte
}

// Images returns the container images in the objects and hooks that an add-on last applied, in render order. The caller
// must not modify them.
func (i *Inspector) Images(ctx context.Context, addon string) ([]api.Image, error) {
	var a addons.Addon
	if err := i.Addons.Get(ctx, client.ObjectKey{Name: addon}, &a, client.UnsafeDisableDeepCopy); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(account.With(ctx, &a), readTimeout)
	defer cancel()

	// The live secrets are read every time, as the add-on's account: a rotated one may need masking, and the account
	// may have lost its access.
	hit, _ := i.images.Get(a.UID)
	if known, ok := hit.(imageList); ok && known.resourceVersion == a.ResourceVersion {
		secrets, err := i.liveSecrets(ctx, &a, known.secretIDs)
		if err != nil {
			return nil, err
		}

		if digestOf(secrets) == known.secretsDigest {
			return known.images, nil
		}
	}

	return i.readImages(ctx, &a)
}

// readImages reads the images from the store, and caches them.
func (i *Inspector) readImages(ctx context.Context, a *addons.Addon) ([]api.Image, error) {
	status := &a.Status
	if status.Sets == nil || status.Sets.Render == "" || status.Summarize().Running == "" && !status.Adopted {
		return nil, nil
	}

	r, err := i.release(ctx, a)
	if err != nil {
		return nil, err
	}

	render, err := r.store.Render(ctx, a.Name, storage.Digest(status.Sets.Render))
	if err != nil {
		return nil, fmt.Errorf("read the applied render: %w", err)
	}

	list := imageList{resourceVersion: a.ResourceVersion, secretIDs: r.secretIDs()}

	live, err := i.liveSecrets(ctx, a, list.secretIDs)
	if err != nil {
		return nil, err
	}

	list.secretsDigest = digestOf(live)
	secrets := r.mask(r.withSensitive(live))

	for _, o := range render.Set.Objects {
		list.images = append(list.images, imagesOf(o, false, secrets)...)
	}

	for _, h := range render.Set.Hooks {
		list.images = append(list.images, imagesOf(h.Object, true, secrets)...)
	}

	i.images.Add(a.UID, list)

	return list.images, nil
}

// digestOf identifies secrets, in any order.
func digestOf(secrets [][]byte) [sha256.Size]byte {
	return sha256.Sum256(fmt.Appendf(nil, "%x", slices.SortedFunc(slices.Values(secrets), bytes.Compare)))
}

func imagesOf(o manifest.Object, hook bool, secrets mask.Mask) (all []api.Image) {
	kind := o.GroupVersionKind()
	if manifest.IsDefinition(kind.GroupKind()) {
		return nil
	}
	var hider mask.Hider
	hider.Add(o.Object, o.Marks())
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

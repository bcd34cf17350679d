package folder

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"

	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/resid"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// override applies the add-on's kustomize settings to k in place, as Flux and Argo CD do. A separate overlay on
// top of k would behave differently: its namespace and name prefix would be applied after those of k, instead of
// replacing them.
func override(k *types.Kustomization, with *addons.Kustomize, at location) {
	k.Namespace = cmp.Or(with.Namespace, k.Namespace)
	k.NamePrefix = cmp.Or(with.NamePrefix, k.NamePrefix)
	k.NameSuffix = cmp.Or(with.NameSuffix, k.NameSuffix)
	k.CommonLabels = union(k.CommonLabels, with.CommonLabels) //nolint:staticcheck // deprecated, but Argo CD sets this field too
	k.CommonAnnotations = union(k.CommonAnnotations, with.CommonAnnotations)
	if len(with.Labels) > 0 {
		k.Labels = append(k.Labels, types.Label{Pairs: with.Labels, IncludeTemplates: true})
	}
	for _, p := range with.Patches {
		k.Patches = append(k.Patches, types.Patch{Patch: p.Patch, Target: selectorOf(p.Target)})
	}
	for _, component := range with.Components {
		if _, _, err := at.resolve(path.Join(at.dir, component)); !with.IgnoreMissingComponents || isRemote(component) || !errors.Is(err, fs.ErrNotExist) {
			k.Components = append(k.Components, component)
		}
	}
	for _, image := range with.Images {
		k.Images = withImage(k.Images, image)
	}
	for _, r := range with.Replicas {
		k.Replicas = slices.DeleteFunc(k.Replicas, func(old types.Replica) bool { return old.Name == r.Name })
		k.Replicas = append(k.Replicas, types.Replica{Name: r.Name, Count: r.Count})
	}
	if k.Resources == nil { // set a dummy field, because kustomize rejects an empty kustomization
		k.MetaData = cmp.Or(k.MetaData, &types.ObjectMeta{Name: "empty"})
	}
}

func union(base, over map[string]string) map[string]string {
	if base == nil {
		return over
	}
	maps.Copy(base, over)
	return base
}

// withImage adds image to images. An existing entry of the same name is replaced entirely, as in Flux 2.8.
func withImage(images []types.Image, image addons.Image) []types.Image {
	i := slices.IndexFunc(images, func(old types.Image) bool { return old.Name == image.Name })
	if i < 0 {
		return append(images, imageOf(image))
	}
	images[i] = imageOf(image)
	return images
}

func imageOf(image addons.Image) types.Image {
	return types.Image{Name: image.Name, NewName: image.NewName, NewTag: image.NewTag, Digest: image.Digest}
}

func selectorOf(t *addons.PatchTarget) *types.Selector {
	if t == nil {
		return nil
	}
	return &types.Selector{
		ResId:         resid.ResId{Gvk: resid.Gvk{Group: t.Group, Version: t.Version, Kind: t.Kind}, Namespace: t.Namespace, Name: t.Name},
		LabelSelector: t.LabelSelector, AnnotationSelector: t.AnnotationSelector,
	}
}

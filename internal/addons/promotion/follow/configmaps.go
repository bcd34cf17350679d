package follow

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/render"
)

// This file reads the inputs that an add-on gets from ConfigMaps.

// If an add-on reads more than maxKeys variables of a ConfigMap, all count as one input. maxSuppliers must match the CRD schema.
const maxKeys, maxSuppliers = 64, 16

// maxVariables bounds the digests of missing variables. If a render reads more, every key counts as read.
const maxVariables = 256

// reference is a ConfigMap that an add-on reads. key is empty if it reads all keys, as variables.
type reference struct {
	client.ObjectKey

	key string
}

func referencesOf(spec *addons.AddonSpec, system string) (all []reference) {
	for _, from := range spec.ValuesFrom {
		if ref := from.ConfigMapRef; ref != nil {
			all = append(all, reference{client.ObjectKey{Namespace: cmp.Or(ref.Namespace, system), Name: ref.Name}, cmp.Or(ref.Key, "values.yaml")})
		}
	}

	for _, from := range cmp.Or(spec.Substitute, &addons.Substitute{}).From {
		if ref := from.ConfigMapRef; ref != nil {
			all = append(all, reference{ObjectKey: client.ObjectKey{Namespace: cmp.Or(ref.Namespace, system), Name: ref.Name}})
		}
	}

	return all
}

// ConfigMaps returns the ConfigMaps that a spec reads values or variables from. system is the default namespace.
func ConfigMaps(spec *addons.AddonSpec, system string) (all []client.ObjectKey) {
	for _, ref := range referencesOf(spec, system) {
		if !slices.Contains(all, ref.ObjectKey) {
			all = append(all, ref.ObjectKey)
		}
	}

	return all
}

// readKeys returns the digests of the keys that a reads, and the Addons that supply them. Its own ConfigMaps count by
// their files instead. variables names those that its render reads; if it is nil, all count as read.
func (r Reader) readKeys(ctx context.Context, a *addons.Addon, variables []string) (keys []addons.SuppliedKeys, suppliers []*addons.Addon, _ error) {
	if len(variables) > maxVariables {
		variables = nil
	}

	bySupplier := map[string]*supplied{}

	for _, ref := range referencesOf(&a.Spec, r.Sources.Namespace) {
		configMap, err := r.configMap(account.With(ctx, a), ref.ObjectKey)
		if err != nil {
			return nil, nil, fmt.Errorf("read ConfigMap %s: %w", ref.ObjectKey, err)
		}

		name := configMap.GetLabels()[addons.LabelAddon]
		if name == a.Name {
			continue
		}

		if len(bySupplier) >= maxSuppliers-1 {
			name = ""
		}

		bySupplier[name] = cmp.Or(bySupplier[name], &supplied{read: newDigester(ctx, nil), unused: newDigester(ctx, nil), missing: newDigester(ctx, nil)})
		bySupplier[name].add(configMap, ref.key, variables)
	}

	for _, name := range slices.Sorted(maps.Keys(bySupplier)) {
		entry := addons.SuppliedKeys{
			Supplier: name,
			Digests:  promotion.Encode(sets.KeySet(bySupplier[name].read.Inputs)),
			Unused:   promotion.Encode(sets.KeySet(bySupplier[name].unused.Inputs)),
			Missing:  promotion.Encode(sets.KeySet(bySupplier[name].missing.Inputs)),
		}
		supplier := &addons.Addon{}

		if name != "" {
			if err := r.Sources.Client.Get(ctx, client.ObjectKey{Name: name}, supplier); client.IgnoreNotFound(err) != nil {
				return nil, nil, fmt.Errorf("read Addon %s: %w", name, err)
			}
		}

		// The newest record is that of a sync which may have written the ConfigMap.
		if n := len(supplier.Status.Soaks); n > 0 {
			entry.Commit = supplier.Status.Soaks[n-1].FirstCommit
			suppliers = append(suppliers, supplier)
		}

		keys = append(keys, entry)
	}

	return keys, suppliers, nil
}

// supplied has the keys in the ConfigMaps of one supplier.
type supplied struct{ read, unused, missing *digester }

// add adds one key of a ConfigMap, or all its variables if key is empty. variables is as for readKeys.
func (s *supplied) add(o *unstructured.Unstructured, key string, variables []string) {
	data, _, _ := unstructured.NestedStringMap(o.Object, "data") // a missing ConfigMap has no keys
	binary, _, _ := unstructured.NestedStringMap(o.Object, "binaryData")

	all := map[string]string{}
	maps.Copy(all, data)
	maps.Copy(all, binary)

	if key != "" {
		if value, found := all[key]; found {
			s.read.add("ConfigMap key "+key, value)
		}

		return
	}

	// Without any variable, nothing is substituted, so even an unused key can change the render.
	if len(all) == 0 {
		s.read.add("empty ConfigMap", "")
	}

	for _, name := range variables {
		if _, found := all[name]; !found {
			s.missing.add("variable "+name, "")
		}
	}

	read := maps.Clone(all)
	maps.DeleteFunc(read, func(name, _ string) bool { return variables != nil && !slices.Contains(variables, name) })

	// A key without a digest counts as changed when a later release first reads it.
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if _, isRead := read[name]; !isRead && len(s.unused.Inputs) < maxKeys {
			s.unused.add("variable "+name, all[name])
		}
	}

	if len(read) > maxKeys {
		read = map[string]string{"": fmt.Sprintf("%q", read)}
	}

	for name, value := range read {
		s.read.add("variable "+name, value)
	}
}

// configMap returns a ConfigMap, which is empty if it does not exist. As for a render, Fairlead's own permissions reach
// only its own namespace.
func (r Reader) configMap(ctx context.Context, key client.ObjectKey) (_ *unstructured.Unstructured, err error) {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMap"))

	if key.Namespace == r.Sources.Namespace || r.Sources.Cluster == nil {
		err = client.IgnoreNotFound(r.Sources.Client.Get(ctx, key, object))
	} else {
		object.Object, err = r.Sources.Cluster.Lookup(ctx, render.Question{APIVersion: "v1", Kind: object.GetKind(), Namespace: key.Namespace, Name: key.Name})
	}

	return object, err
}

// AddConfigMaps adds to a change what a would read from ConfigMaps, and the add-ons that deploy those. The change must
// have been rendered.
func (r Reader) AddConfigMaps(ctx context.Context, c *promotion.Change, a *addons.Addon) error {
	keys, suppliers, err := r.readKeys(ctx, a, c.Rendered.Variables)
	if err != nil {
		return err
	}

	c.ConfigMaps = ConfigMaps(&a.Spec, r.Sources.Namespace)
	c.Keys = keys
	c.Suppliers = nil

	for _, supplier := range suppliers {
		sync, err := gitSyncOf(ctx, r.Sources.Client, supplier)
		if err != nil {
			return err
		}

		if sync == nil {
			continue
		}

		s := &supplier.Status
		waitsAlone := s.Phase == addons.PhasePending && s.Hold != nil && s.Hold.Cause == ""
		pending := s.ObservedGeneration != supplier.Generation || s.Phase == addons.PhaseSyncing || waitsAlone

		change := identify(supplier)
		change.Tip = sync.Status.Commit
		change.LastCommit = promotion.LastCommit(sync, supplier)
		_, change.FirstCommit = supplier.DefinedIn()
		c.Suppliers = append(c.Suppliers, promotion.Supplier{Change: change, Pending: pending, Git: Git(r.Sources, supplier, sync, change)})
	}

	return nil
}

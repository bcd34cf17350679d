package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/text"
)

// bootstrapPeriod is how long a new cluster may take to install its add-ons.
const bootstrapPeriod = time.Hour

// crdApprovalReason returns a message if a change to a CRD needs approval, because it drops fields or versions
// while custom resources exist. The API server discards dropped fields at each object's next write. For other
// kinds it returns "".
func (s *session) crdApprovalReason(ctx context.Context, t *target, planned map[string]any) (string, error) {
	if !manifest.IsDefinition(t.id.GroupKind) {
		return "", nil
	}
	var before, after apiextensions.CustomResourceDefinition
	for crd, fields := range map[*apiextensions.CustomResourceDefinition]map[string]any{&before: t.live.Object, &after: planned} {
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, crd); err != nil {
			return "", fmt.Errorf("read its schema: %w", err)
		}
	}
	dropped := droppedByStorageChange(before.Spec, after.Spec)
	served := slices.DeleteFunc(before.Spec.Versions, func(v apiextensions.CustomResourceDefinitionVersion) bool { return !v.Served })
	for _, v := range served {
		dropped = append(dropped, droppedFrom(v, after.Spec.Versions)...)
	}
	if len(dropped) == 0 || len(served) == 0 {
		return "", nil
	}

	what := text.Head(strings.Join(dropped, ", "), maxReason, "…")

	// If the list fails, as with a broken conversion webhook, assume that custom resources exist.
	resource := schema.GroupVersionResource{Group: before.Spec.Group, Version: served[0].Name, Resource: before.Spec.Names.Plural}
	if list, err := s.Client.Resource(resource).List(ctx, metav1.ListOptions{Limit: 1}); err == nil && len(list.Items) == 0 {
		return s.takeoverApprovalReason(ctx, t, what)
	}

	return fmt.Sprintf("the change drops %s while %s objects exist, which can lose their data", what, before.Spec.Names.Kind), ctx.Err()
}

// takeoverApprovalReason protects a CRD without objects that another add-on's chart has shipped for some time. In a new
// cluster, the chart has only won a race, and the other order would give the same CRD without an approval.
func (s *session) takeoverApprovalReason(ctx context.Context, t *target, dropped string) (string, error) {
	owner := t.live.GetLabels()[addons.LabelAddon]
	if owner == "" || owner == s.Addon || time.Since(t.live.GetCreationTimestamp().Time) < bootstrapPeriod {
		return "", nil
	}

	if hold, err := s.hold(ctx, owner, t); hold != Bundled {
		return "", err
	}

	return fmt.Sprintf("the change drops %s, which the chart of the add-on %s has installed", dropped, owner), nil
}

// droppedByStorageChange lists the stored fields that a new storage version lacks. Without a conversion
// webhook, the API server prunes each object to the storage version's schema.
func droppedByStorageChange(before, after apiextensions.CustomResourceDefinitionSpec) []string {
	if after.Conversion != nil && after.Conversion.Strategy == apiextensions.WebhookConverter {
		return nil
	}
	from, to := storageVersion(before), storageVersion(after)
	if from.Name == to.Name || from.Schema == nil || to.Schema == nil {
		return nil
	}
	return droppedFields("stored field ", from.Schema.OpenAPIV3Schema, to.Schema.OpenAPIV3Schema)
}

func storageVersion(spec apiextensions.CustomResourceDefinitionSpec) apiextensions.CustomResourceDefinitionVersion {
	for _, v := range spec.Versions {
		if v.Storage {
			return v
		}
	}
	return apiextensions.CustomResourceDefinitionVersion{}
}

// droppedFrom lists what one version of a CRD loses when the CRD is updated. `after` holds the updated CRD's
// versions. If the version is no longer served, the result is the version itself. Otherwise it is the fields
// dropped from the version's schema. Only schemas of the same version are compared, because a conversion webhook
// may map fields between versions.
func droppedFrom(version apiextensions.CustomResourceDefinitionVersion, after []apiextensions.CustomResourceDefinitionVersion) []string {
	i := slices.IndexFunc(after, func(v apiextensions.CustomResourceDefinitionVersion) bool { return v.Name == version.Name && v.Served })
	switch {
	case i < 0:
		return []string{"version " + version.Name}
	case version.Schema == nil || after[i].Schema == nil:
		return nil
	}
	return droppedFields("field "+version.Name+" ", version.Schema.OpenAPIV3Schema, after[i].Schema.OpenAPIV3Schema)
}

// droppedFields compares two schemas of the field at path. It lists the fields that the new schema no longer
// stores, or whose type changes incompatibly. It returns nil if either schema is nil.
func droppedFields(path string, before, after *apiextensions.JSONSchemaProps) []string {
	switch {
	case before == nil || after == nil:
		return nil
	case retyped(before, after):
		return []string{path + " (was " + before.Type + ")"}
	case storesAnyKey(before) && !storesAnyKey(after):
		return []string{path + ".*"}
	}
	out := droppedFields(path+"[]", elementSchema(before), elementSchema(after))
	for _, name := range slices.Sorted(maps.Keys(before.Properties)) {
		if next, declared := after.Properties[name]; declared {
			out = append(out, droppedFields(path+"."+name, new(before.Properties[name]), &next)...)
		} else if !storesAnyKey(after) && !implicitField(path, name) {
			out = append(out, path+"."+name)
		}
	}
	return out
}

func retyped(before, after *apiextensions.JSONSchemaProps) bool {
	return before.Type != "" && after.Type != "" && before.Type != after.Type && after.Type != "number"
}

func storesAnyKey(s *apiextensions.JSONSchemaProps) bool {
	return ptr.Deref(s.XPreserveUnknownFields, false) || s.AdditionalProperties != nil && s.AdditionalProperties.Allows
}

// elementSchema returns the schema of a list's items or a map's values, or nil.
func elementSchema(s *apiextensions.JSONSchemaProps) *apiextensions.JSONSchemaProps {
	switch {
	case s.Items != nil:
		return s.Items.Schema
	case s.AdditionalProperties != nil:
		return s.AdditionalProperties.Schema
	}
	return nil
}

// implicitField reports whether name is a top-level field that every object has, whether or not its schema
// declares it. The parameter path is the path of the field's parent. Paths start with a label for messages, such
// as "stored field ". At the top level the path is only that label, so a trailing space identifies the top level.
func implicitField(path, name string) bool {
	return strings.HasSuffix(path, " ") && slices.Contains([]string{"apiVersion", "kind", "metadata"}, name)
}

package checker

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file lists the changes of an add-on that no diff of its objects shows.

// renderedFields only shape the render, so the render decides whether they change anything. Every other field of a
// definition is a setting, and so is a new one.
var renderedFields = sets.New(
	"values", "valuesFiles", "ignoreMissingValuesFiles", "parameters", "patches", "images", "directory", "kustomize", "omit",
	"substitute.values", "namespaceMetadata", "git.path", "git.manifests", "oci.path",
)

// publicSettings hold only names, versions and choices. Any other text, such as a URL or an expression, may hold a secret,
// and is not printed.
var publicSettings = sets.New(
	"namespace", "releaseName", "helmVersion", "crds", "protectFrom", "replacePolicy", "dependsOn", "windows", "ignoreDifferences",
	"serviceAccountRef.name", "serviceAccountRef.namespace", "helm.chart", "helm.version", "git.revision", "oci.tag", "oci.semver", "oci.digest",
	"valuesFrom", "substitute.from", "decryption.secretRef.name", "decryption.secretRef.namespace",
)

// unrendered lists changes that are not in a diff.
type unrendered struct {
	// names has the settings and files, and text a line for each.
	names []string
	text  string
}

// unrenderedChanges compares the settings and the SOPS files of an add-on. old may be nil, or may have failed.
func unrenderedChanges(old, a *addon) (u unrendered) {
	if old != nil && old.Definition != nil && !reflect.DeepEqual(old.Definition, a.Definition) {
		u.compareSettings("", old.fields(), a.fields())
	}

	if old != nil && old.Err == nil {
		u.compareCiphertexts(old.output.Encrypted, a.output.Encrypted)
	}

	return u
}

func (u *unrendered) add(kind, name, what string) {
	u.names = append(u.names, name)
	u.text += entry(kind, "%s: %s", name, what)
}

// fields returns the spec as decoded JSON, with the paths of a definition file.
func (a *addon) fields() (fields map[string]any) {
	text, _ := json.Marshal(a.Definition.Spec) // it was decoded from JSON
	_ = json.Unmarshal(text, &fields)

	source, _ := fields["source"].(map[string]any)
	delete(fields, "source")
	maps.Copy(fields, source)

	return fields
}

func (u *unrendered) compareSettings(path string, before, after any) {
	if renderedFields.Has(path) || reflect.DeepEqual(before, after) {
		return
	}

	// A required text is empty where the file omits it, as git.repo is.
	if before == nil && after == "" || before == "" && after == nil {
		return
	}

	was, _ := before.(map[string]any)
	now, _ := after.(map[string]any)

	for _, key := range sets.List(sets.KeySet(was).Union(sets.KeySet(now))) {
		u.compareSettings(strings.TrimPrefix(path+"."+key, "."), was[key], now[key])
	}

	switch {
	case len(was)+len(now) > 0:
	case publicSettings.Has(path), hasNoText(before) && hasNoText(after):
		u.add("setting", path, settingText(before)+" -> "+settingText(after))
	default:
		u.add("setting", path, "changed")
	}
}

func hasNoText(value any) bool {
	switch value.(type) {
	case string, []any:
		return false
	}

	return true
}

func settingText(value any) string {
	if value == nil {
		return "unset"
	}

	text, _ := json.Marshal(value) // it was decoded from JSON

	return string(text)
}

// compareCiphertexts takes the digests of SOPS files by name. A file that has only moved is not listed.
func (u *unrendered) compareCiphertexts(before, after map[string]string) {
	has := func(files map[string]string, digest string) bool {
		return slices.Contains(slices.Collect(maps.Values(files)), digest)
	}

	for _, name := range sets.List(sets.KeySet(before).Union(sets.KeySet(after))) {
		was := before[name]
		now := after[name]

		switch {
		case was == now, was == "" && has(before, now), now == "" && has(after, was):
		case was == "":
			u.add("sops", name, "newly read")
		case now == "":
			u.add("sops", name, "no longer read")
		default:
			u.add("sops", name, "the ciphertext changed")
		}
	}
}

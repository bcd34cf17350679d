package mask

import (
	"bytes"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// ForSet returns a Mask for `set`, the output of one render. The Mask hides the given secrets, set.Sensitive, the
// values derived from them, and the values of the rendered Secret objects.
//
// The Mask does not hide references to the rendered objects, such as "Deployment shop/web". A Secret may hold a
// user name that equals the Helm release name, and masking that everywhere would make object names unreadable.
func ForSet(set manifest.Set, secrets [][]byte) Mask {
	objects := slices.Clone(set.Objects)
	for _, h := range set.Hooks {
		objects = append(objects, h.Object)
	}
	secrets = slices.Concat(secrets, set.Sensitive)
	for _, o := range objects {
		secrets = append(secrets, SecretsOf(o.Unstructured)...)
		secrets = append(secrets, DerivedValues(o.Marks())...)
	}
	m := New(secrets)
	if len(secrets) == 0 {
		return m
	}
	var names []string
	for _, o := range objects {
		if id := o.ID(); m.Text(id.String()) != id.String() {
			names = append(names, references(id)...)
		}
	}
	if len(names) == 0 {
		return m
	}
	slices.SortFunc(names, longestFirst)
	m.names = slices.Compact(names)
	m.public = publicWords(objects)
	return m.withPrivate()
}

// withPrivate sets m.private, because a template may put a real secret into an object's name. It skips secrets that
// are short (see minLongSecret) or that equal a public name, such as the release name.
func (m Mask) withPrivate() Mask {
	if len(m.names) > 0 {
		m.private = New(slices.DeleteFunc(slices.Clone(m.secrets), func(s []byte) bool { return m.public[string(bytes.TrimSpace(s))] })).long
	}
	return m
}

// publicWords returns the names of the add-on, its Helm release, its charts, its objects and their namespaces. A
// chart's name is taken from the label app.kubernetes.io/name.
func publicWords(objects []manifest.Object) map[string]bool {
	public := map[string]bool{}
	for _, o := range objects {
		labels := o.GetLabels()
		for _, word := range []string{
			o.GetName(), o.GetNamespace(), o.GetAnnotations()[manifest.HelmReleaseName], labels[addons.LabelAddon], labels["app.kubernetes.io/name"],
		} {
			public[word] = true
		}
	}
	return public
}

// references returns the ways in which messages name an object.
func references(id manifest.ID) []string {
	out := []string{id.String(), id.Kind + " " + id.Name}
	if id.Namespace != "" {
		out = append(out, id.Namespace+"/"+id.Name, id.Kind+" "+id.Namespace+"/"+id.Name)
	}
	return out
}

// redactOutside applies redact to the parts of text between the occurrences of names.
func redactOutside(text string, names []string, redact func(string) string) string {
	for i, name := range names {
		if !strings.Contains(text, name) {
			continue
		}
		parts := strings.Split(text, name)
		for j, part := range parts {
			parts[j] = redactOutside(part, names[i+1:], redact)
		}
		return strings.Join(parts, name)
	}
	return redact(text)
}

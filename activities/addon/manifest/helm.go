package manifest

import (
	"fmt"
	"strings"
)

// The ownership marks that Helm puts on the objects of a release.
const (
	HelmReleaseName      = "meta.helm.sh/release-name"
	HelmReleaseNamespace = "meta.helm.sh/release-namespace"
	ManagedBy            = "app.kubernetes.io/managed-by"
)

// ParseHelm is Parse for chart output, read as Helm's Kubernetes client reads it: the last
// line ends in a newline, which matters inside a block scalar, and the last of two equal keys
// wins. Object.Warning reports such a key.
func ParseHelm(source, content string) ([]Object, error) {
	file := reader{source: source}
	if err := each(source, []byte(strings.TrimSuffix(content, "\n")+"\n"), file.decodeLenient, file.add); err != nil {
		return nil, err
	}
	return file.objects, nil
}

func (r *reader) decodeLenient(doc document, budget *int) (any, error) {
	r.warning = ""
	value, err := decode(doc, budget)
	if err == nil {
		return value, nil
	}
	_, duplicate := duplicateKey(doc)
	if duplicate == nil {
		return nil, err
	}
	if value, err = decodeOne(doc.text, false); err != nil {
		return nil, err
	}
	r.warning = fmt.Sprintf("duplicate key, the last value is used (%s)", duplicate)
	return toJSONValue(value, budget)
}

// WithHelmMarks returns a copy of o that carries the ownership marks of a Helm release.
func (o Object) WithHelmMarks(release, namespace string) Object {
	return o.withMetadata("labels", ManagedBy, "Helm").
		withMetadata("annotations", HelmReleaseName, release).
		withMetadata("annotations", HelmReleaseNamespace, namespace)
}

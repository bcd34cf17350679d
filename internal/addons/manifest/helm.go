package manifest

import (
	"fmt"
	"strings"
)

// The annotations and the label with which Helm marks the objects that a release owns.
const (
	HelmReleaseName      = "meta.helm.sh/release-name"
	HelmReleaseNamespace = "meta.helm.sh/release-namespace"
	ManagedBy            = "app.kubernetes.io/managed-by"
)

// ParseHelm is like Parse, but reads chart output as Helm's Kubernetes client does. It adds a final newline if
// there is none, which changes the value of a block scalar at the end of the content. If a key is duplicated, the
// last value wins, and Object.Warning reports the key.
func ParseHelm(source, content string) ([]Object, error) {
	file := reader{source: source}
	if err := eachDocument(source, []byte(strings.TrimSuffix(content, "\n")+"\n"), file.decodeLenient, file.add); err != nil {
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

// WithHelmMarks returns a copy of o with the ownership label and annotations of a Helm release.
func (o Object) WithHelmMarks(release, namespace string) Object {
	return o.withMetadata("labels", ManagedBy, "Helm").
		withMetadata("annotations", HelmReleaseName, release).
		withMetadata("annotations", HelmReleaseNamespace, namespace)
}

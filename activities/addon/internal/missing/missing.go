// Package missing formats and parses the entries of an Addon's status.missing, which use kubectl's notation.
package missing

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

const (
	namespacePrefix = "namespace/"
	// maxEntries and maxLength must match the CRD schema.
	maxEntries, maxLength = 8, 128
)

// Kind returns the entry for a kind, such as Certificate.v1.cert-manager.io.
func Kind(k schema.GroupVersionKind) string { return k.Kind + "." + k.Version + "." + k.Group }

// Namespace returns the entry for a Namespace.
func Namespace(name string) string { return namespacePrefix + name }

// Parse returns the kind of an entry, or else its Namespace.
func Parse(entry string) (kind *schema.GroupVersionKind, namespace string) {
	if name, ok := strings.CutPrefix(entry, namespacePrefix); ok {
		return nil, name
	}

	kind, _ = schema.ParseKindArg(entry)

	return kind, ""
}

// Join separates the first distinct entries with spaces. It returns "" if an entry is empty or malformed, because
// waiting does not resolve that failure.
func Join(entries []string) string {
	if slices.ContainsFunc(entries, func(e string) bool { return len(e) > maxLength || len(strings.Fields(e)) != 1 }) {
		return ""
	}

	distinct := slices.Compact(slices.Sorted(slices.Values(entries)))

	return strings.Join(distinct[:min(len(distinct), maxEntries)], " ")
}

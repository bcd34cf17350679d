package plan

import (
	"errors"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"

	"example.com/fairlead/internal/addons/manifest"
)

// This file formats and parses the entries of an Addon's status.missing.

// maxEntries and maxLength must match the CRD schema.
const maxEntries, maxLength = 8, 128

var objectKinds = map[string]string{"namespace": "Namespace", "configmap": "ConfigMap", "secret": "Secret"}

// An object can get these errors if its kind was still missing when it was rendered, because its scope was then unknown.
var (
	ErrNoNamespace    = errors.New("it has no namespace")
	ErrExtraNamespace = errors.New("it is cluster-scoped and has the namespace")
)

// MissingError is a failure that ends when the kind or object in Entry appears, or when its Namespace has terminated.
type MissingError struct {
	Entry string
	Err   error
}

func (e *MissingError) Error() string { return e.Err.Error() }
func (e *MissingError) Unwrap() error { return e.Err }

// MissingEntryOf returns the entry of an *Error, or "".
func MissingEntryOf(err error) string {
	if e, ok := errors.AsType[*MissingError](err); ok {
		return e.Entry
	}

	return ""
}

// MissingKind returns the entry for a kind, such as Certificate.v1.cert-manager.io.
func MissingKind(k schema.GroupVersionKind) string { return k.Kind + "." + k.Version + "." + k.Group }

// MissingObject returns the entry for a Namespace, ConfigMap or Secret, such as namespace/shop or secret/shop/login.
func MissingObject(kind, namespace, name string) string {
	return path.Join(strings.ToLower(kind), namespace, name)
}

// terminatingPrefix marks the entry of a Namespace whose deletion must end.
const terminatingPrefix = "terminating-"

// TerminatingEntry returns the entry for a Namespace that is being deleted, such as terminating-namespace/shop.
func TerminatingEntry(namespace string) string {
	return terminatingPrefix + MissingObject("Namespace", "", namespace)
}

// CutTerminating returns the entry of the Namespace itself, and whether entry came from TerminatingEntry.
func CutTerminating(entry string) (string, bool) { return strings.CutPrefix(entry, terminatingPrefix) }

// ParseMissing returns the kind that an entry names, or else its object.
func ParseMissing(entry string) (kind *schema.GroupVersionKind, object manifest.ID) {
	prefix, key, isObject := strings.Cut(entry, "/")
	if !isObject {
		kind, _ = schema.ParseKindArg(entry)

		return kind, object
	}

	object.Kind = objectKinds[prefix]
	object.Namespace, object.Name, _ = cache.SplitMetaNamespaceKey(key) // a malformed key names no object

	return nil, object
}

// JoinMissing separates the first distinct entries with spaces. It returns "" if an entry is empty or malformed, because
// waiting does not resolve that failure.
func JoinMissing(entries []string) string {
	if slices.ContainsFunc(entries, func(e string) bool { return len(e) > maxLength || len(strings.Fields(e)) != 1 }) {
		return ""
	}

	distinct := slices.Compact(slices.Sorted(slices.Values(entries)))

	return strings.Join(distinct[:min(len(distinct), maxEntries)], " ")
}

package unreadable

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "sigs.k8s.io/json"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// The time to parse, compare or print a quantity grows faster than its digits and the value of its exponent.
const maxQuantityBytes = 256

var hugeExponent = regexp.MustCompile(`[eE][+-]?0*[1-9][0-9]{3}`)

// maxFieldBytes limits a reported path, which can include a user's map key.
const maxFieldBytes = 200

// message holds an object, a list or a watch event. It omits the metadata, which the API server has decoded itself.
type message[Spec, Status any] struct {
	// Status comes first, so that the mark names it if both are unreadable. A write of the status depends on that.
	Status *Status                 `json:"status"`
	Spec   *Spec                   `json:"spec"`
	Items  []message[Spec, Status] `json:"items"`
	Object *message[Spec, Status]  `json:"object"`
}

// kind is one of Fairlead's kinds, with its message type.
type kind struct {
	name    string
	message reflect.Type
}

// kinds is keyed by resource.
var kinds = map[string]kind{
	"proxies":        {"Proxy", reflect.TypeFor[message[crawl.ProxySpec, crawl.ProxyStatus]]()},
	"proxypools":     {"ProxyPool", reflect.TypeFor[message[crawl.ProxyPoolSpec, crawl.ProxyPoolStatus]]()},
	"providerhealth": {"ProviderHealth", reflect.TypeFor[message[struct{}, crawl.ProviderHealthStatus]]()},
	"addons":         {"Addon", reflect.TypeFor[message[addons.AddonSpec, addons.AddonStatus]]()},
	"gitsyncs":       {"GitSync", reflect.TypeFor[message[addons.GitSyncSpec, addons.GitSyncStatus]]()},
}

// Field returns the path of a value that makes o unreadable. It returns "" if there is none, or if o is not of one of
// Fairlead's kinds.
func Field(o *unstructured.Unstructured) (field string) {
	for _, k := range kinds {
		if k.name == o.GetKind() {
			_, field = prune(encode(o.Object), k.message, "")
		}
	}

	return field
}

// isolate returns the message with each unreadable object pruned and marked.
func (k kind) isolate(data []byte) []byte {
	var fields map[string]json.RawMessage

	// The client reports what is not JSON.
	if decodes(data, k.message) || json.Unmarshal(data, &fields) != nil {
		return data
	}

	var items []json.RawMessage

	switch {
	case fields["object"] != nil:
		fields["object"] = k.isolate(fields["object"])
	case json.Unmarshal(fields["items"], &items) == nil:
		for i := range items {
			items[i] = k.isolate(items[i])
		}

		fields["items"] = encode(items)
	case string(fields["kind"]) == `"`+k.name+`"`: // not an error's Status
		return k.isolateObject(data)
	}

	return encode(fields)
}

func (k kind) isolateObject(data []byte) []byte {
	pruned, field := prune(data, k.message, "")

	var o unstructured.Unstructured
	if field == "" || o.UnmarshalJSON(pruned) != nil {
		return data
	}

	o.SetSelfLink(mark + field)

	return encode(o.Object)
}

// decodes reports whether data certainly fits t. It does not try data that may hold a quantity, because the attempt
// may never return. All of those are in a corev1.ResourceRequirements.
func decodes(data []byte, t reflect.Type) bool {
	mayHoldQuantity := bytes.Contains(data, []byte(`limits":`)) || bytes.Contains(data, []byte(`requests":`))

	return !mayHoldQuantity && kjson.UnmarshalCaseSensitivePreserveInts(data, reflect.New(t).Interface()) == nil
}

// prune empties the values in data that do not fit t, and returns the path of the first, or "". path is that of data.
func prune(data json.RawMessage, t reflect.Type, path string) (pruned json.RawMessage, first string) {
	var (
		fields map[string]json.RawMessage
		items  []json.RawMessage
	)

	descend := func(data json.RawMessage, t reflect.Type, step string) json.RawMessage {
		data, field := prune(data, t, path+step)
		first = cmp.Or(first, field)

		return data
	}
	isStruct := t.Kind() == reflect.Struct && !reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
	empty := "null"

	switch {
	case t.Kind() == reflect.Pointer:
		return prune(data, t.Elem(), path)
	case t == reflect.TypeFor[resource.Quantity]() && (len(data) > maxQuantityBytes || hugeExponent.Match(data)):
	case t.Kind() == reflect.Map && json.Unmarshal(data, &fields) == nil:
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			fields[key] = descend(fields[key], t.Elem(), "."+key)
		}

		return encode(fields), first
	case decodes(data, t):
		return data, ""
	case t.Kind() == reflect.Slice && json.Unmarshal(data, &items) == nil:
		for i := range items {
			items[i] = descend(items[i], t.Elem(), fmt.Sprintf("[%d]", i))
		}

		return encode(items), first
	case isStruct && json.Unmarshal(data, &fields) == nil:
		for _, f := range reflect.VisibleFields(t) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); fields[name] != nil {
				fields[name] = descend(fields[name], f.Type, "."+name)
			}
		}

		return encode(fields), first
	case isStruct:
		empty = "{}" // code may rely on a pointer that the schema requires
	}

	return json.RawMessage(empty), text.Head(strings.TrimPrefix(path, "."), maxFieldBytes, "…")
}

func encode[T map[string]any | map[string]json.RawMessage | []json.RawMessage](v T) []byte {
	data, _ := json.Marshal(v) // cannot fail, because v was decoded from JSON

	return data
}

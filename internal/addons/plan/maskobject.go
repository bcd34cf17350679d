package plan

import (
	"fmt"
	"reflect"
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
)

// Placeholders for the values of a Secret. They reveal only whether a value changes.
const (
	maskedUnchanged = "<unchanged>"
	maskedOld       = "<changed, old>"
	maskedNew       = "<changed, new>"
	maskedAdded     = "<added>"
	maskedRemoved   = "<removed>"
)

// masker hides secrets in objects.
type masker struct{ mask.Mask }

// objects returns copies of the live and planned object with secrets masked. `rendered` lists the object's renders,
// which mark the values that depend on a secret.
func (m masker) objects(kind schema.GroupKind, live, planned map[string]any, rendered ...manifest.Object) (before, after map[string]any) {
	before, after = runtime.DeepCopyJSON(live), runtime.DeepCopyJSON(planned)
	if kind == secretKind {
		for _, secret := range []map[string]any{before, after} {
			manifest.FoldStringData(secret)
			if _, left := secret["stringData"]; left {
				secret["stringData"] = mask.Masked // malformed: not a map
			}
		}
		maskValues(before, after)
	}

	var hider mask.Hider
	for _, o := range rendered {
		if o.Unstructured != nil {
			hider.Add(o.Object, o.Marks())
		}
	}
	m.Mask = m.Without(hider.Coincidences())
	l, p := m.pair(hider.Hide(before), hider.Hide(after))
	before, _ = l.(map[string]any)
	after, _ = p.(map[string]any)
	m.restoreName(before, live)
	m.restoreName(after, planned)
	return before, after
}

// restoreName puts the original name and namespace back into a masked object. They may have been masked only
// because a Secret holds the same word, for example as a user name.
//
// It restores nothing if the mask also changes the object's full ID, such as "Secret shop/db". The mask ignores
// such coincidences inside an ID, so a change means that the name or namespace may really leak a secret.
func (m masker) restoreName(masked, original map[string]any) {
	id := manifest.IDOf(&unstructured.Unstructured{Object: original})
	if masked != nil && id.Name != "" && m.Leaf(id.String()) == id.String() {
		o := unstructured.Unstructured{Object: masked}
		o.SetName(id.Name)
		o.SetNamespace(id.Namespace)
	}
}

// maskValues replaces the data values in the live and the planned version of a Secret with placeholders.
func maskValues(before, after map[string]any) {
	b, inBefore := valuesOf(before)
	a, inAfter := valuesOf(after)
	for _, key := range keysOf(b, a) {
		was, had := b[key]
		is, has := a[key]
		switch {
		case !had:
			a[key] = maskedAdded
		case !has:
			b[key] = maskedRemoved
		case reflect.DeepEqual(was, is):
			b[key], a[key] = maskedUnchanged, maskedUnchanged
		default:
			b[key], a[key] = maskedOld, maskedNew
		}
	}
	if !inBefore {
		delete(before, "data")
	}
	if !inAfter {
		delete(after, "data")
	}
}

// valuesOf returns a Secret's data map, which the caller masks in place, and whether the data field is present. If
// the field is not a map, valuesOf masks the whole field itself and returns an empty map.
func valuesOf(secret map[string]any) (values map[string]any, in bool) {
	raw, in := secret["data"]
	if !in {
		return map[string]any{}, false
	}
	values, ok := raw.(map[string]any)
	if !ok {
		secret["data"] = mask.Masked
		return map[string]any{}, true
	}
	return values, true
}

// pair masks the live and planned values of one field. A value is nil if the field is unset.
func (m masker) pair(live, planned any) (before, after any) {
	if live == nil && planned == nil {
		return nil, nil
	}
	switch l, p := shape(live), shape(planned); {
	case l != p && live != nil && planned != nil:
		before, _ = m.pair(live, nil)
		after, _ = m.pair(planned, nil)
		return before, after
	case l == shapeMap || p == shapeMap:
		m.maps(live, planned)
		return live, planned
	case l == shapeList || p == shapeList:
		m.lists(live, planned)
		return live, planned
	}
	return m.leaves(live, planned)
}

const (
	shapeLeaf = iota
	shapeMap
	shapeList
)

func shape(v any) int {
	switch v.(type) {
	case map[string]any:
		return shapeMap
	case []any:
		return shapeList
	}
	return shapeLeaf
}

func (m masker) maps(live, planned any) {
	l, _ := live.(map[string]any)
	p, _ := planned.(map[string]any)
	for _, key := range keysOf(l, p) {
		before, after := m.pair(l[key], p[key])
		if _, ok := l[key]; ok {
			l[key] = before
		}
		if _, ok := p[key]; ok {
			p[key] = after
		}
	}
}

// lists masks two lists, pairing their elements by name or else by index.
func (m masker) lists(live, planned any) {
	l, _ := live.([]any)
	p, _ := planned.([]any)
	names := map[string]int{}
	for i, element := range p {
		names[nameOf(element, i)] = i
	}
	paired := make([]bool, len(p))
	for i := range l {
		j, ok := names[nameOf(l[i], i)]
		if !ok {
			l[i], _ = m.pair(l[i], nil)
			continue
		}
		l[i], p[j] = m.pair(l[i], p[j])
		paired[j] = true
	}
	for j := range p {
		if !paired[j] {
			p[j], _ = m.pair(p[j], nil)
		}
	}
}

func nameOf(element any, i int) string {
	fields, _ := element.(map[string]any)
	if name, ok := fields["name"].(string); ok {
		return "name " + name
	}
	return strconv.Itoa(i)
}

// leaves masks the live and planned values of a scalar field. If the planned value is a secret, the live one is
// masked too, since it was probably a secret as well.
func (m masker) leaves(live, planned any) (before, after any) {
	before, liveHidden := m.leafValue(live)
	after, plannedHidden := m.leafValue(planned)
	if live == nil || planned == nil || reflect.DeepEqual(live, planned) {
		return before, after
	}
	if plannedHidden && !liveHidden {
		before = mask.Masked
	}
	if plannedHidden && reflect.DeepEqual(before, after) {
		return fmt.Sprint(before, " (old)"), fmt.Sprint(after, " (new)")
	}
	return before, after
}

func (m masker) leafValue(leaf any) (shown any, hidden bool) {
	switch leaf := leaf.(type) {
	case nil, bool:
		return leaf, false
	case mask.Hidden:
		return m.Leaf(leaf.Shown), true
	}
	text := fmt.Sprint(leaf)
	if masked := m.Leaf(text); masked != text {
		return masked, true
	}
	return leaf, false
}

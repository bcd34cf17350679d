package plan

import (
	"slices"
	"strconv"
	"strings"
)

// pointer is a JSON pointer, split into segments. A segment that selects a list entry is either an index or a key
// such as [name="web"].
type pointer []string

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

func parsePointer(text string) pointer {
	parts := strings.Split(strings.TrimPrefix(text, "/"), "/")
	for i, part := range parts {
		parts[i] = strings.NewReplacer("~1", "/", "~0", "~").Replace(part)
	}
	return parts
}

// indexOf returns the position of the entry that segment names, or -1.
func indexOf(list []any, segment string) int {
	for i, entry := range list {
		if segment == strconv.Itoa(i) || strings.HasPrefix(segment, "[") && selects(segment, i, entry) {
			return i
		}
	}
	return -1
}

// get returns the value at p in tree.
func (p pointer) get(tree any) (any, bool) {
	if len(p) == 0 {
		return tree, true
	}

	first := p[0]  // #nosec G602 -- p is not empty
	below := p[1:] // #nosec G602 -- p is not empty

	switch node := tree.(type) {
	case map[string]any:
		if child, ok := node[first]; ok {
			return below.get(child)
		}
	case []any:
		if i := indexOf(node, first); i >= 0 {
			return below.get(node[i])
		}
	}
	return nil, false
}

// entersKeylessList reports whether p, whose keyed lists have selectors, selects an item of another list in tree. An
// apply replaces such a list whole.
func (p pointer) entersKeylessList(tree any) bool {
	for i, segment := range p {
		if node, _ := p[:i].get(tree); isIndex(segment) && shape(node) == shapeList {
			return true
		}
	}

	return false
}

// remove deletes the value at p, and any map that becomes empty. It modifies tree in place and returns it. If tree
// is itself a list, use the returned slice, which may be shorter.
func (p pointer) remove(tree any) any {
	if len(p) == 0 {
		return nil
	}

	first := p[0]  // #nosec G602 -- p is not empty
	below := p[1:] // #nosec G602 -- p is not empty

	switch node := tree.(type) {
	case map[string]any:
		child, ok := node[first]
		if !ok {
			return tree
		}

		rest := below.remove(child)
		if m, isMap := rest.(map[string]any); len(p) == 1 || isMap && len(m) == 0 {
			delete(node, first)
		} else {
			node[first] = rest
		}
	case []any:
		i := indexOf(node, first)
		if i < 0 {
			return tree
		}
		if len(p) == 1 {
			return slices.Delete(node, i, i+1)
		}
		node[i] = below.remove(node[i])
	}
	return tree
}

// set stores value at p if its parent exists.
func (p pointer) set(tree, value any) {
	parent, _ := p[:len(p)-1].get(tree)
	last := p[len(p)-1]
	switch node := parent.(type) {
	case map[string]any:
		node[last] = value
	case []any:
		if i := indexOf(node, last); i >= 0 {
			node[i] = value
		}
	}
}

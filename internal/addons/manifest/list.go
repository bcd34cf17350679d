package manifest

import (
	"fmt"
	"strings"
)

const maxListDepth = 8

// itemsOf returns the items of a List or of a typed list such as ConfigMapList.
func itemsOf(object map[string]any) (items []any, isList bool, err error) {
	kind, _ := object["kind"].(string)
	member, named := strings.CutSuffix(kind, "List")
	value, has := object["items"]
	if !named || !has {
		return nil, false, nil
	}
	items, ok := value.([]any)
	if !ok && value != nil {
		return nil, false, fmt.Errorf("the items of the %s are %s, not a list", kind, describe(value))
	}
	if member != "" {
		for _, item := range items {
			defaultTypeMeta(item, object["apiVersion"], member)
		}
	}
	return items, true, nil
}

// defaultTypeMeta sets the kind and apiVersion of an item that has neither.
func defaultTypeMeta(item any, apiVersion any, kind string) {
	object, ok := item.(map[string]any)
	if !ok || object["kind"] != nil || object["apiVersion"] != nil {
		return
	}
	object["kind"], object["apiVersion"] = kind, apiVersion
}

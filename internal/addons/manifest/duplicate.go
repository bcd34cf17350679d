package manifest

import (
	"fmt"

	"go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/pkg/fileutil"
)

// duplicateKey returns an error for the first duplicate key in doc. It uses yaml/v3, which preserves line
// numbers and merge keys. parsed is false if yaml/v3 cannot parse doc, in which case nothing was checked.
func duplicateKey(doc document) (parsed bool, duplicate error) {
	var root yaml.Node
	if err := yaml.Unmarshal(doc.text, &root); err != nil {
		return false, nil
	}
	return true, duplicateIn(&root, doc.line)
}

func duplicateIn(node *yaml.Node, firstLine int) error {
	if node.Kind == yaml.MappingNode {
		seen := map[string]int{}
		for i := 0; i < len(node.Content); i += 2 {
			key := node.Content[i]
			if key.Kind != yaml.ScalarNode || key.Tag == "!!merge" {
				continue
			}
			name, line := normalizeKey(key), firstLine+key.Line-1
			if before, twice := seen[name]; twice {
				return fmt.Errorf("line %d: key %q is already set in line %d", line, name, before)
			}
			seen[name] = line
		}
	}
	for _, child := range node.Content {
		if err := duplicateIn(child, firstLine); err != nil {
			return err
		}
	}
	return nil
}

// normalizeKey returns the string that a key becomes when its document is decoded. For example, the unquoted keys
// `yes`, `on` and `true` all become "true".
func normalizeKey(key *yaml.Node) string {
	var value any
	if key.Style != 0 || fileutil.ConfigYAML.Read([]byte(key.Value)).UnmarshalV2(&value) != nil {
		return key.Value
	}
	if name, err := keyText(value); err == nil {
		return name
	}
	return key.Value
}

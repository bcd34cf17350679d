package settingstore

import (
	"encoding/json"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// YAMLNode converts a value to YAML by its JSON tags, with the fields in their order and each list on one line.
func YAMLNode[T any](value T) (*yaml.Node, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, InvalidError("%v", err)
	}
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, InvalidError("%v", err)
	}
	restyle(document.Content[0])
	return document.Content[0], nil
}

func restyle(n *yaml.Node) {
	switch {
	case n.Kind == yaml.MappingNode:
		n.Style = 0
	case n.Tag == "!!str" && !strings.Contains(n.Value, "\n"):
		// Encoding the Go string quotes what any reader would take for another type, such as the name "no".
		_ = n.Encode(n.Value)
	}
	for _, child := range n.Content {
		restyle(child)
	}
}

// YAMLField returns the value of a key in a mapping, or nil.
func YAMLField(mapping *yaml.Node, key string) *yaml.Node {
	if i := keyIndex(mapping, key); i >= 0 {
		return mapping.Content[i+1]
	}
	return nil
}

func keyIndex(mapping *yaml.Node, key string) int {
	for i := 0; mapping != nil && mapping.Kind == yaml.MappingNode && i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// YAMLBlock renders n as YAML without a final line break, with each line after the first indented.
func YAMLBlock(n *yaml.Node, indent int) string {
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	_ = encoder.Encode(n) // a parsed node always encodes
	return strings.ReplaceAll(strings.TrimSuffix(text.String(), "\n"), "\n", "\n"+strings.Repeat(" ", indent))
}

// YAMLLine renders nodes on one line, without their comments: a value, or keys and values in turn.
func YAMLLine(nodes ...*yaml.Node) string {
	wrapper := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle, Content: nodes}
	if len(nodes) == 1 {
		wrapper.Kind = yaml.SequenceNode
	}
	text := YAMLBlock(CopyYAML(wrapper), 0)
	return text[1 : len(text)-1]
}

// CopyYAML returns a deep copy of n without comments and positions.
func CopyYAML(n *yaml.Node) *yaml.Node {
	if n.Alias != nil {
		return CopyYAML(n.Alias)
	}
	c := &yaml.Node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value}
	for _, child := range n.Content {
		c.Content = append(c.Content, CopyYAML(child))
	}
	return c
}

// YAMLFields returns copies of the keys and values of an entry, in turn.
func YAMLFields(entry *yaml.Node, omit ...string) (nodes []*yaml.Node) {
	for pair := range slices.Chunk(CopyYAML(entry).Content, 2) {
		if !slices.Contains(omit, pair[0].Value) {
			nodes = append(nodes, pair...)
		}
	}

	return nodes
}

package sops

import (
	"bytes"
	"encoding/json"
	"errors"
	"path"

	"go.yaml.in/yaml/v3"
)

// object decrypts a file that is valid JSON. It also handles binary files, which sops stores as a JSON object with
// the content under the key "data".
func (d *decoder) object(name string, data []byte) ([]byte, error) {
	tokens := json.NewDecoder(bytes.NewReader(data))
	tokens.UseNumber()

	root := readJSON(tokens)

	documents, err := d.documents([]*yaml.Node{{Kind: yaml.DocumentNode, Content: []*yaml.Node{root}}})
	if err != nil || len(documents) == 0 {
		return nil, err
	}

	_, content := find(root, "data")
	mayBeBinary := content != nil && content.Kind == yaml.ScalarNode && path.Ext(name) != ".json"

	if mayBeBinary && len(root.Content) == 2 {
		return []byte(canonical(valueOf(content))), nil
	}

	// The MAC does not cover a key with an empty value, so adding one would turn a binary file into JSON.
	if mayBeBinary && formats[path.Ext(name)] == "" && len(d.secrets) == 1 && d.rule.encrypts(position{path: []string{"data"}}) {
		return nil, errors.New("it has keys beside the data of a binary file; if it is JSON, give it the extension .json")
	}

	var out bytes.Buffer

	err = json.Indent(&out, appendJSON(nil, root), "", "\t")

	return append(out.Bytes(), '\n'), err
}

// readJSON converts the next value of valid JSON. A YAML parser would reject or alter some strings, such as those
// with a surrogate pair or U+0085.
func readJSON(tokens *json.Decoder) *yaml.Node {
	token, _ := tokens.Token() // cannot fail: the text is valid

	switch token := token.(type) {
	case json.Delim:
		node := &yaml.Node{Kind: map[json.Delim]yaml.Kind{'{': yaml.MappingNode, '[': yaml.SequenceNode}[token]}
		for tokens.More() {
			node.Content = append(node.Content, readJSON(tokens))
		}

		_, _ = tokens.Token() // the closing bracket

		return node
	case string:
		return quoted(token)
	}

	// Numbers, booleans and null are written as in YAML.
	text, _ := json.Marshal(token)

	return &yaml.Node{Kind: yaml.ScalarNode, Value: string(text)}
}

// appendJSON appends node to out as JSON. Unlike json.Marshal of a map, it preserves the order of keys.
func appendJSON(out []byte, node *yaml.Node) []byte {
	if node.Kind == yaml.ScalarNode {
		text, _ := json.Marshal(valueOf(node))
		return append(out, text...)
	}

	brackets := "[]"
	separators := ",,"

	if node.Kind == yaml.MappingNode {
		brackets = "{}"
		separators = ",:"
	}

	out = append(out, brackets[0])
	for i, child := range node.Content {
		if i > 0 {
			out = append(out, separators[i%2])
		}
		out = appendJSON(out, child)
	}

	return append(out, brackets[1])
}

package sops

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

var commentForm = regexp.MustCompile(`ENC\[AES256_GCM,[^\]]*\]`)

// tree decrypts a YAML or JSON file. It also handles binary files, which sops stores as a JSON object with the
// content under the key "data".
func (d *decoder) tree(name string, data []byte) ([]byte, error) {
	documents, err := d.documents(data)
	if err != nil {
		return nil, err
	}
	if !json.Valid(data) || len(documents) != 1 {
		return emitYAML(documents)
	}
	root := documents[0].Content[0]
	if len(root.Content) == 2 && root.Content[0].Value == "data" && root.Content[1].Kind == yaml.ScalarNode && path.Ext(name) != ".json" {
		var content string
		if root.Content[1].Decode(&content) != nil {
			return nil, errors.New("its data is not a string")
		}
		return []byte(content), nil
	}
	var out bytes.Buffer
	err = json.Indent(&out, appendJSON(nil, root), "", "\t")
	return append(out.Bytes(), '\n'), err
}

// documents decrypts each YAML document in data, and verifies the MACs (sops's integrity checksums). One MAC
// covers all documents that were encrypted together; a file may be a concatenation of several such groups.
func (d *decoder) documents(data []byte) ([]*yaml.Node, error) {
	var all []*yaml.Node
	for stream := yaml.NewDecoder(bytes.NewReader(data)); ; {
		document := &yaml.Node{}
		if err := stream.Decode(document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		// When redacting, omit an object whose kind is encrypted. Redaction would replace the kind with a
		// placeholder, which is not a valid Kubernetes kind.
		_, kind := find(document.Content[0], "kind")
		if d.redact && kind != nil && valueForm.MatchString(kind.Value) {
			continue
		}
		if err := d.document(document); err != nil {
			return nil, err
		}
		all = append(all, document)
	}
	if d.meta == nil {
		return all, nil
	}
	return all, d.verify()
}

func (d *decoder) document(document *yaml.Node) error {
	root, meta := document.Content[0], metadata{}
	if i, section := find(root, "sops"); section != nil {
		meta.add("", section)
		// If the content ends with a comment, the parser attaches that comment to the sops key that follows it.
		// The sops key is removed below, so move the comment to the preceding key.
		if i > 0 {
			root.Content[i-2].FootComment += root.Content[i].HeadComment
		}
		root.Content = slices.Delete(root.Content, i, i+2)
	}
	if len(meta) > 0 && (d.meta == nil || meta["mac"] != d.meta["mac"]) {
		if d.meta != nil && d.verify() != nil {
			return errMAC
		}
		if err := d.begin(meta); err != nil {
			return err
		}
	}
	if d.meta == nil {
		return nil
	}
	return d.walk(document, nil)
}

// find returns the index of key in a mapping, and its value or nil.
func find(mapping *yaml.Node, key string) (int, *yaml.Node) {
	for i := 0; mapping.Kind == yaml.MappingNode && i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i, mapping.Content[i+1]
		}
	}
	return 0, nil
}

// add stores each scalar under node in m. The key is the scalar's flattened path, such as age__list_0__map_enc.
func (m metadata) add(name string, node *yaml.Node) {
	for i, child := range node.Content {
		switch {
		case node.Kind == yaml.SequenceNode:
			m.add(fmt.Sprintf("%s__list_%d", name, i), child)
		case i%2 == 1:
			m.add(strings.TrimPrefix(name+"__map_"+node.Content[i-1].Value, "__map_"), child)
		}
	}
	if node.Kind == yaml.ScalarNode {
		m[name] = node.Value
	}
}

// walk decrypts node in place. The parameter `at` is the path of node: the mapping keys that lead to it from the
// root. As in sops, a path does not include list indexes.
func (d *decoder) walk(node *yaml.Node, at []string) error {
	d.comments(node, at)
	switch node.Kind {
	case yaml.AliasNode: // sops expands aliases when it encrypts, so an alias means that the file was edited since
		return errMAC
	case yaml.ScalarNode:
		return d.scalar(node, at)
	}
	for i, child := range node.Content {
		below := at
		if node.Kind == yaml.MappingNode {
			if below = append(slices.Clone(at), node.Content[i-i%2].Value); i%2 == 0 {
				d.comments(child, below)
				continue
			}
		}
		if err := d.walk(child, below); err != nil {
			return err
		}
	}
	foldComments(node)
	return nil
}

func (d *decoder) comments(node *yaml.Node, at []string) {
	for _, text := range []*string{&node.HeadComment, &node.LineComment, &node.FootComment} {
		*text = commentForm.ReplaceAllStringFunc(*text, func(s string) string { return d.comment(at, s) })
	}
}

// foldComments restores the comments in a list. sops stores each encrypted comment there as an extra list item,
// which foldComments turns back into a YAML comment.
func foldComments(list *yaml.Node) {
	var items []*yaml.Node
	pending := ""
	for _, item := range list.Content {
		if item.Tag == typeComment {
			pending += "#" + item.Value + "\n"
			continue
		}
		item.HeadComment, pending = strings.TrimSuffix(pending+item.HeadComment, "\n"), ""
		items = append(items, item)
	}
	if len(items) > 0 {
		items[len(items)-1].FootComment += strings.TrimSuffix(pending, "\n")
	}
	list.Content = items
}

func (d *decoder) scalar(node *yaml.Node, at []string) error {
	plain, kind, err := d.value(at, canonical(node))
	if err != nil || kind == "" {
		return err
	}
	// The MAC does not cover a value's type, so check that the plaintext parses as that type.
	value, err := typed(plain, kind)
	var out yaml.Node
	if err != nil || out.Encode(value) != nil {
		return fmt.Errorf("the value of %s is not of type %s", strings.Join(at, "."), kind)
	}
	if node.Tag, node.Value, node.Style = out.Tag, out.Value, out.Style; kind == typeComment {
		node.Tag = typeComment
	}
	return nil
}

func typed(plain, kind string) (any, error) {
	switch kind {
	case "int":
		return strconv.ParseInt(plain, 10, 64)
	case "float":
		return strconv.ParseFloat(plain, 64)
	case "bool":
		return strconv.ParseBool(plain)
	case "time":
		return time.Parse(time.RFC3339Nano, plain)
	}
	return plain, nil
}

// canonical returns the text of a scalar in the form that sops uses to compute the MAC.
func canonical(node *yaml.Node) string {
	var value any
	if node.Decode(&value) != nil {
		return node.Value
	}
	switch v := value.(type) {
	case nil:
		return ""
	case bool:
		return map[bool]string{true: "True", false: "False"}[v]
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case time.Time:
		return v.Format(time.RFC3339Nano)
	}
	return fmt.Sprint(value)
}

func emitYAML(documents []*yaml.Node) ([]byte, error) {
	if len(documents) == 0 {
		return nil, nil
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out) // its default indentation is that of sops
	for _, document := range documents {
		if encoder.Encode(document) != nil {
			return nil, errors.New("its plaintext is not valid YAML")
		}
	}
	err := encoder.Close()
	return out.Bytes(), err
}

// appendJSON appends node to out as JSON. Unlike json.Marshal of a map, it preserves the order of keys.
func appendJSON(out []byte, node *yaml.Node) []byte {
	if node.Kind == yaml.ScalarNode {
		var value any
		_ = node.Decode(&value) // cannot fail: the node was parsed from JSON or set by decoder.scalar
		text, _ := json.Marshal(value)
		return append(out, text...)
	}
	brackets, separators := "[]", ",,"
	if node.Kind == yaml.MappingNode {
		brackets, separators = "{}", ",:"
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

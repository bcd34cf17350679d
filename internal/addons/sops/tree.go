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
	"strings"

	"go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/pkg/fileutil"
)

const mergeKey = "<<"

var commentForm = regexp.MustCompile(`ENC\[AES256_GCM,[^\]]*\]`)

// retypedComment matches an encrypted comment whose type has been edited. sops then counts it as a value.
var retypedComment = regexp.MustCompile(`(?m)^#ENC\[AES256_GCM,[^\]]*,type:(str|bytes)\]$`)

// tree decrypts a YAML, JSON or binary file.
func (d *decoder) tree(name string, data []byte) ([]byte, error) {
	stream, err := fileutil.ConfigYAML.Read(data).Decoder()
	if err != nil {
		return nil, err
	}

	d.isJSON = json.Valid(data)
	if d.isJSON {
		return d.object(name, data)
	}

	var documents []*yaml.Node

	for {
		document := &yaml.Node{}
		if err := stream.Decode(document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}

		// Broken JSON may still be YAML. Only a YAML file may be a concatenation of JSON files.
		if document.Content[0].Style&yaml.FlowStyle != 0 && formats[path.Ext(name)] != "YAML" {
			return nil, errors.New("it is not valid JSON")
		}

		documents = append(documents, document)
	}

	documents, err = d.documents(documents)
	if err != nil {
		return nil, err
	}

	return emitYAML(documents)
}

// documents decrypts each document, and verifies the MACs (sops's integrity checksums). One MAC covers all
// documents that were encrypted together; a file may be a concatenation of several such groups.
func (d *decoder) documents(documents []*yaml.Node) ([]*yaml.Node, error) {
	var all []*yaml.Node
	for _, document := range documents {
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
	root := document.Content[0]
	meta := metadata{}

	// A "---" at the start or end of a concatenated file leaves an empty document.
	if root.Kind == yaml.ScalarNode && root.Value == "" && root.Style == 0 {
		return nil
	}

	if root.Kind != yaml.MappingNode {
		return fmt.Errorf("the document at line %d is not a mapping", max(root.Line, 1))
	}

	if err := d.checkKeys(root, nil); err != nil {
		return err
	}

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
		return fmt.Errorf("the document at line %d has no sops section, so no MAC covers it; move it to a file of its own", max(root.Line, 1))
	}

	above := document.HeadComment
	d.comments(document, nil)

	return d.walk(root, position{}, above)
}

// checkKeys refuses the keys that sops does. The MAC covers no key, so a repeated one could blank a value. JSON
// may repeat a key, as for comments, so that is allowed if each of its values is encrypted for it.
func (d *decoder) checkKeys(mapping *yaml.Node, at []string) error {
	repeatable := map[string]bool{}

	for entry := range slices.Chunk(mapping.Content, 2) {
		key := entry[0]

		_, isString := valueOf(key).(string)
		if !isString || key.Kind != yaml.ScalarNode || key.ShortTag() == "!!binary" {
			return fmt.Errorf("the key at line %d is not a string", key.Line)
		}

		if key.Value == mergeKey && entry[1].Kind == yaml.ScalarNode {
			return fmt.Errorf("the value of %s is not a mapping", position{path: append(at, key.Value)})
		}

		mayRepeat := d.isJSON && valueForm.MatchString(entry[1].Value)
		if previous, repeated := repeatable[key.Value]; repeated && (!previous || !mayRepeat) {
			return fmt.Errorf("the key %s occurs twice", position{path: append(at, key.Value)})
		}

		repeatable[key.Value] = mayRepeat
	}

	return nil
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

	if node.Kind == yaml.ScalarNode && node.ShortTag() != "!!null" {
		m[name] = node.Value
	}
}

// walk decrypts node in place. `above` holds further comments that precede a collection's first entry.
func (d *decoder) walk(node *yaml.Node, at position, above string) error {
	above = joinLines(above, node.HeadComment, node.LineComment)
	d.comments(node, at.path)

	width := 1

	switch node.Kind {
	case yaml.AliasNode: // sops expands aliases when it encrypts
		return fmt.Errorf("the value of %s is an alias: the file was changed without sops", at)
	case yaml.ScalarNode:
		return d.scalar(node, at)
	case yaml.MappingNode:
		if err := d.checkKeys(node, at.path); err != nil {
			return err
		}

		width = 2
	}

	// The MAC covers no tag, and sops drops them.
	node.Tag = ""

	for entry := range slices.Chunk(node.Content, width) {
		// A list item is its own key.
		key := entry[0]
		value := entry[width-1]
		before, after := commentsAround(key, value)
		below := position{at.path, joinLines(at.comments, above, before)}

		if node.Kind == yaml.MappingNode {
			below.path = append(slices.Clone(at.path), key.Value)
			d.comments(key, below.path)
			normalizeKey(key)
		}

		if err := d.walk(value, below, ""); err != nil {
			return err
		}

		switch {
		case value.Tag != typeComment:
			above = after
		case node.Kind == yaml.SequenceNode:
			above = joinLines(above, before, after)
		default:
			return commentError(below)
		}
	}

	foldComments(node)

	return nil
}

// commentsAround returns the comments that sops places before and after an entry. Those of a collection are within it.
func commentsAround(key, value *yaml.Node) (before, after string) {
	if value.Kind != yaml.ScalarNode {
		return joinLines(key.HeadComment, key.LineComment), key.FootComment
	}

	return joinLines(key.HeadComment, key.LineComment, value.HeadComment, value.LineComment), joinLines(key.FootComment, value.FootComment)
}

func joinLines(lines ...string) string { return strings.Trim(strings.Join(lines, "\n"), "\n") }

func (d *decoder) comments(node *yaml.Node, at []string) {
	for _, text := range []*string{&node.HeadComment, &node.LineComment, &node.FootComment} {
		d.hasRetypedComment = d.hasRetypedComment || retypedComment.MatchString(*text)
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
		item.HeadComment = strings.TrimSuffix(pending+item.HeadComment, "\n")
		pending = ""
		items = append(items, item)
	}

	if len(items) > 0 {
		items[len(items)-1].FootComment += strings.TrimSuffix(pending, "\n")
	}
	list.Content = items
}

func (d *decoder) scalar(node *yaml.Node, at position) error {
	var value any
	if node.Decode(&value) != nil {
		return fmt.Errorf("the value of %s does not match its tag", at)
	}

	plain, kind, err := d.value(at, canonical(value))
	if err != nil {
		return err
	}

	switch kind {
	case "":
		normalize(node)
	case typeComment:
		node.Tag = typeComment
		node.Value = plain
	default:
		// This fails only if d.alter does not retain the type.
		if value, err = typed(plain, kind); err != nil {
			return typeError(at, kind)
		}

		setValue(node, value)
	}

	return nil
}

// normalize rewrites an unencrypted scalar as sops does. The MAC covers neither tags nor quotes, and without its
// quotes, "yes" is a boolean for Helm and Kubernetes.
func normalize(node *yaml.Node) {
	if node.Style == 0 || node.Style&yaml.TaggedStyle != 0 {
		setValue(node, valueOf(node))
	}
}

// normalizeKey is normalize for a key. sops prints the merge key with its tag, however it was written.
func normalizeKey(key *yaml.Node) {
	if key.Value != mergeKey {
		normalize(key)
		return
	}

	key.Tag = "!!merge"
	key.Style = yaml.TaggedStyle
}

// setValue replaces the value of a scalar, and retains its comments.
func setValue(node *yaml.Node, value any) {
	out := &yaml.Node{}

	// The library cannot read back some strings in the style that it chooses, such as lines that start with a tab.
	if out.Encode(value) != nil || canonical(valueOf(out)) != canonical(value) {
		out = quoted(canonical(value))
	}

	node.Tag = out.Tag
	node.Value = out.Value
	node.Style = out.Style
}

func quoted(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text, Style: yaml.DoubleQuotedStyle}
}

// valueOf returns the value of a node, or nil if it does not match its tag.
func valueOf(node *yaml.Node) (value any) {
	_ = node.Decode(&value)
	return value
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

package fileutil

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"regexp"

	"go.yaml.in/yaml/v3"
)

// This file refuses YAML that would take far more memory to decode than its length suggests.

const (
	// maxDepth limits the nesting of maps and lists. Large CRDs have about 40 levels.
	maxDepth = 200
	// maxDuplicates allows for 447 copies of one key. Up to it, the reader reports or tolerates a duplicate itself.
	maxDuplicates = 100_000
)

// YAMLLimit bounds a YAML or JSON text with its aliases expanded.
type YAMLLimit struct {
	// bytes limits the scalars plus one byte of indentation per level for each value, because printing a deep text
	// multiplies its size.
	bytes int
	// values limits the keys, scalars, lists and maps together. Each takes about 200 bytes in a syntax tree.
	values int
}

// The limits that docs/rules/limits.md states.
var (
	// ConfigYAML is for a file that a person writes.
	ConfigYAML = YAMLLimit{bytes: 16 << 20, values: 500_000}
	// DefinitionsYAML is for the large definitions of one commit together. They remain in memory, at about 700 bytes for
	// each value.
	DefinitionsYAML = YAMLLimit{bytes: 16 << 20, values: 200_000}
	// ValuesYAML is for a chart's values. A render parses them several times, at about 15 µs of CPU for each value.
	ValuesYAML = YAMLLimit{bytes: 64 << 20, values: 500_000}
	// LargeYAML is for manifests and a chart repository's index.
	LargeYAML = YAMLLimit{bytes: 64 << 20, values: 2_000_000}
	// DumpYAML is for a file that kubectl or Helm has saved on the user's own machine.
	DumpYAML = YAMLLimit{bytes: 512 << 20, values: 20_000_000}
)

// ErrYAMLLimit means that a text is past a YAMLLimit. An error that wraps it quotes nothing from the text.
var ErrYAMLLimit = errors.New("it exceeds the limit")

// Check returns the error of Read.
func (l YAMLLimit) Check(data []byte) error { return l.Read(data).Err }

// Read measures the documents in data together, and expands nothing. If they exceed the limit, the result's error wraps
// ErrYAMLLimit.
//
// Read leaves a syntax error to the decoder, unless the text may have aliases. It then returns the error, because
// another parser might accept the text and expand them.
func (l YAMLLimit) Read(data []byte) CheckedYAML {
	size, err := l.measureText(data)
	if err != nil {
		return CheckedYAML{Err: err}
	}

	return CheckedYAML{data: data, size: size}
}

func (l YAMLLimit) measureText(data []byte) (total yamlSize, _ error) {
	// The syntax tree itself may be too large to build. The estimate is quicker than the count, and accepts most texts
	// even with the third that it may miss.
	if estimateValues(data) > l.values*2/3 {
		if err := l.checkSize(yamlSize{values: countValues(data, l.values)}); err != nil {
			return total, err
		}
	}

	anchors := map[*yaml.Node]yamlSize{}

	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document yaml.Node

		err := decoder.Decode(&document)

		switch {
		case errors.Is(err, io.EOF):
			return total, nil
		case err != nil && (!mayHaveAliases(data) || json.Valid(data)):
			total = l.measureJSON(data)
			return total, l.checkSize(total)
		case err != nil:
			return total, err
		}

		total.add(l.measure(document.Content[0], anchors))

		if err := l.checkSize(total); err != nil {
			return total, err
		}
	}
}

// anchor matches the start of any anchor, also in UTF-16, but not the & in a URL's query.
var anchor = regexp.MustCompile(`(^|\W)&[\w\x00-]`)

func mayHaveAliases(data []byte) bool { return bytes.ContainsRune(data, '*') && anchor.Match(data) }

// yamlSize is the size of a node with its aliases expanded.
type yamlSize struct {
	bytes, values, depth int
	// duplicates counts the pairs of equal keys in a map. The YAML decoder builds an error message for each pair.
	duplicates int
}

func (s *yamlSize) add(child yamlSize) {
	s.bytes += child.bytes + child.values
	s.values += child.values
	s.depth = max(s.depth, child.depth+1)
	s.duplicates += child.duplicates
}

func (l YAMLLimit) checkSize(s yamlSize) error {
	switch {
	case s.depth > maxDepth:
		return fmt.Errorf("%w of %d levels of nesting", ErrYAMLLimit, maxDepth)
	case s.bytes > l.bytes:
		return fmt.Errorf("%w of %d MiB after expanding aliases", ErrYAMLLimit, l.bytes>>20)
	case s.values > l.values:
		return fmt.Errorf("%w of %d values", ErrYAMLLimit, l.values)
	case s.duplicates > maxDuplicates:
		return fmt.Errorf("%w of %d pairs of duplicate keys", ErrYAMLLimit, maxDuplicates)
	}

	return nil
}

// measureJSON measures a text as far as it is JSON. The YAML parser rejects some valid JSON, such as surrogate pairs.
func (l YAMLLimit) measureJSON(data []byte) yamlSize {
	size := yamlSize{bytes: len(data), values: countValues(data, l.values)}
	tokens := jsontext.NewDecoder(bytes.NewReader(data), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

	for _, err := tokens.ReadToken(); err == nil; _, err = tokens.ReadToken() {
		size.bytes += tokens.StackDepth()
		size.depth = max(size.depth, tokens.StackDepth())
	}

	return size
}

// measure visits each node once: anchors stores the sizes that aliases refer to.
func (l YAMLLimit) measure(node *yaml.Node, anchors map[*yaml.Node]yamlSize) yamlSize {
	if node.Kind == yaml.AliasNode {
		// An anchor precedes its aliases, so an unmeasured one contains this alias, and is infinitely deep.
		return cmp.Or(anchors[node.Alias], yamlSize{depth: maxDepth})
	}

	size := yamlSize{bytes: len(node.Value), values: 1}
	keys := map[string]int{}

	// Stopping at the limit keeps nested aliases from overflowing the counts.
	for i := 0; i < len(node.Content) && size.values <= l.values; i++ {
		size.add(l.measure(node.Content[i], anchors))

		if node.Kind == yaml.MappingNode && i%2 == 0 {
			size.duplicates += keys[node.Content[i].Value]
			keys[node.Content[i].Value]++
		}
	}

	if node.Anchor != "" {
		anchors[node] = size
	}

	return size
}

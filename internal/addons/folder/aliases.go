package folder

import (
	"bytes"
	"fmt"

	"go.yaml.in/yaml/v3"
	"sigs.k8s.io/kustomize/kyaml/kio"
)

const (
	// maxAliasValues limits the number of values that expanding YAML aliases may add to a build.
	maxAliasValues = 200_000
	// tooLarge caps the result of sizeOf. It must stay above maxAliasValues after checkAliases subtracts
	// countLiteral from it. maxBytes leaves a margin for that, because a file holds at most about one value per byte.
	tooLarge = 2 * (maxBytes + maxAliasValues)
)

// checkAliases rejects excessive or recursive YAML aliases, which kustomize would expand without limit.
func (b *buildFS) checkAliases(data []byte) error {
	if !bytes.ContainsRune(data, '&') || !bytes.ContainsRune(data, '*') {
		return nil
	}
	// Use kustomize's own reader, so that this check parses the file exactly as the build will.
	nodes, err := (&kio.ByteReader{Reader: bytes.NewReader(data), OmitReaderAnnotations: true}).Read()
	if err != nil {
		return nil //nolint:nilerr // kustomize reports the error if the file must be YAML
	}
	sizes := map[*yaml.Node]int{}
	for _, node := range nodes {
		b.aliasValues += sizeOf(node.YNode(), sizes) - countLiteral(node.YNode())
		if b.aliasValues > maxAliasValues {
			return fmt.Errorf("its YAML aliases expand to more than %d values", maxAliasValues)
		}
	}
	return nil
}

// sizeOf counts the values of node with aliases expanded. A cycle counts as tooLarge.
func sizeOf(node *yaml.Node, sizes map[*yaml.Node]int) int {
	if size, known := sizes[node]; known {
		return size
	}
	sizes[node] = tooLarge
	size := 1
	if node.Kind == yaml.AliasNode {
		size = sizeOf(node.Alias, sizes)
	}
	for _, child := range node.Content {
		size = min(size+sizeOf(child, sizes), tooLarge)
	}
	sizes[node] = size
	return size
}

// countLiteral counts the values of node without expanding aliases.
func countLiteral(node *yaml.Node) int {
	count := 1
	for _, child := range node.Content {
		count += countLiteral(child)
	}
	return count
}

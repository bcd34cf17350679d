package fileutil

import (
	"bytes"
	"cmp"

	yaml2 "go.yaml.in/yaml/v2"
	"go.yaml.in/yaml/v3"
	kyaml "sigs.k8s.io/yaml"
)

// This file has the decoders for YAML that comes from a user. Lint forbids calling the libraries' decoders directly.

// CheckedYAML is a text that a YAMLLimit has measured. If the text was refused, its methods decode nothing and return Err.
type CheckedYAML struct {
	Err error

	// data is nil if Err is set.
	data []byte
	size yamlSize
}

// Unmarshal is Read followed by CheckedYAML.Unmarshal.
func (l YAMLLimit) Unmarshal(data []byte, into any, options ...kyaml.JSONOpt) error {
	return l.Read(data).Unmarshal(into, options...)
}

// Unmarshal decodes the first document through JSON, as Kubernetes and Helm do.
func (c CheckedYAML) Unmarshal(into any, options ...kyaml.JSONOpt) error {
	return cmp.Or(c.Err, kyaml.Unmarshal(c.data, into, options...))
}

// UnmarshalStrict is Unmarshal, but rejects duplicate and unknown fields.
func (c CheckedYAML) UnmarshalStrict(into any) error {
	return cmp.Or(c.Err, kyaml.UnmarshalStrict(c.data, into))
}

// JSON converts the first document.
func (c CheckedYAML) JSON() ([]byte, error) {
	text, err := kyaml.YAMLToJSON(c.data)
	return text, cmp.Or(c.Err, err)
}

// StrictJSON is JSON, but rejects duplicate keys.
func (c CheckedYAML) StrictJSON() ([]byte, error) {
	text, err := kyaml.YAMLToJSONStrict(c.data)
	return text, cmp.Or(c.Err, err)
}

// UnmarshalV2 decodes the first document with yaml/v2, which reads yes and on as booleans.
func (c CheckedYAML) UnmarshalV2(into any) error {
	return cmp.Or(c.Err, yaml2.Unmarshal(c.data, into))
}

// UnmarshalV2Strict is UnmarshalV2, but rejects duplicate and unknown fields.
func (c CheckedYAML) UnmarshalV2Strict(into any) error {
	return cmp.Or(c.Err, yaml2.UnmarshalStrict(c.data, into))
}

// UnmarshalV3 decodes the first document with yaml/v3, which can return a syntax tree.
func (c CheckedYAML) UnmarshalV3(into any) error {
	return cmp.Or(c.Err, yaml.Unmarshal(c.data, into))
}

// Decoder returns a yaml/v3 decoder for all documents.
func (c CheckedYAML) Decoder() (*yaml.Decoder, error) {
	return yaml.NewDecoder(bytes.NewReader(c.data)), c.Err
}

package sops

import (
	"bytes"
	"encoding/json"
	"path"

	"go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/pkg/fileutil"
)

// formats maps the extensions of file names and Secret keys to formats, as Flux does.
var formats = map[string]string{".yaml": "YAML", ".yml": "YAML", ".json": "JSON", ".dockerconfigjson": "JSON", ".env": "dotenv", ".ini": "INI"}

// ForKey returns the plaintext of a file in the format that the key of a Secret names, as Flux does. It converts
// only YAML to JSON. For any other difference it returns the plaintext unchanged, and false.
func ForKey(key string, ciphertext, plain []byte) (_ []byte, ok bool) {
	from, to := formatOf(ciphertext), formats[path.Ext(key)]
	if from == "" || to == "" || from == to {
		return plain, true
	}
	var document yaml.Node
	if from != "YAML" || to != "JSON" || fileutil.LargeYAML.Read(plain).UnmarshalV3(&document) != nil || fileutil.RequireSingleDocument(plain) != nil || len(document.Content) == 0 {
		return plain, false
	}
	var out bytes.Buffer
	if json.Indent(&out, appendJSON(nil, document.Content[0]), "", "\t") != nil {
		return plain, false
	}
	return append(out.Bytes(), '\n'), true
}

// formatOf returns the format of an encrypted file, or "" for a binary file.
func formatOf(ciphertext []byte) string {
	var fields map[string]json.RawMessage
	switch {
	case dotenvMarker.Match(ciphertext):
		return "dotenv"
	case iniMarker.Match(ciphertext):
		return "INI"
	case json.Unmarshal(ciphertext, &fields) != nil:
		return "YAML"
	case len(fields) == 2 && fields["data"] != nil:
		return ""
	}
	return "JSON"
}

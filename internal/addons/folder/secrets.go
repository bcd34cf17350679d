package folder

import (
	"path"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/pkg/text"
)

// maxErrorText bounds kustomize errors, which may quote whole files.
const maxErrorText = 2_000

// redactError removes secrets from the message of err: the values in `known`, and the secrets found in the files
// that t has read.
func redactError(err error, t *tree, known [][]byte) error {
	if err == nil {
		return nil
	}
	all := known[:len(known):len(known)]
	for name, data := range t.read {
		all = append(all, t.secretsIn(name, data)...)
	}
	return mask.New(all).Error(err, func(s string) string { return text.Head(s, maxErrorText, "…") })
}

// secretsIn returns the values of the Secrets that a file defines or generates.
func (t *tree) secretsIn(name string, data []byte) [][]byte {
	if !isYAML(name) && !isKustomization(path.Base(name)) && !secretKind.Match(data) {
		return nil
	}
	documents, err := manifest.Values(name, data)
	var all [][]byte
	if err != nil && secretKind.Match(data) {
		all = guessSecrets(data)
	}
	for _, document := range documents { // after a syntax error, these are the documents that precede it
		all = append(all, t.secretsOf(document, path.Dir(name))...)
	}
	return all
}

// secretsOf collects the values of Secrets and Secret generators at any depth.
func (t *tree) secretsOf(value any, dir string) [][]byte {
	var all [][]byte
	switch value := value.(type) {
	case map[string]any:
		all = append(all, t.secretsOfMap(value, dir)...)
	case []any:
		for _, item := range value {
			all = append(all, t.secretsOf(item, dir)...)
		}
	case string:
		// Aliases can repeat a long string thousands of times, and the expression is slow.
		if strings.Contains(value, "Secret") && secretKind.MatchString(value) {
			all = append(all, t.secretsIn(path.Join(dir, "patch.yaml"), []byte(value))...)
		}
	}
	return all
}

func (t *tree) secretsOfMap(fields map[string]any, dir string) [][]byte {
	var all [][]byte
	switch fields["kind"] {
	case "Secret":
		all = append(all, valuesOf(fields)...)
	case "SecretGenerator": // a generator written as a kustomize plugin configuration
		all = append(all, t.generatorSecrets(fields, dir)...)
	}
	if target, _ := fields["target"].(map[string]any); target["kind"] == "Secret" {
		all = append(all, t.secretsInPatch(fields, dir)...)
	}
	for name, content := range fields {
		if generators, ok := content.([]any); ok && strings.EqualFold(name, "secretGenerator") {
			for _, generator := range generators {
				all = append(all, t.generatorSecrets(generator, dir)...)
			}
		}
		all = append(all, t.secretsOf(content, dir)...)
	}
	return all
}

// secretKind matches the text of a Secret or of a patch for one.
var secretKind = regexp.MustCompile(`(?m)["']?kind["']?:\s*["']?Secret\b`)

func valuesOf(secret map[string]any) [][]byte {
	o := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Secret", "data": secret["data"], "stringData": secret["stringData"],
	}}
	return mask.SecretsOf(o)
}

// generatorSecrets returns the values of a Secret generator's literals and files.
func (t *tree) generatorSecrets(generator any, dir string) [][]byte {
	fields, _ := generator.(map[string]any)
	var all [][]byte
	for _, literal := range stringsOf(fields["literals"]) {
		all = append(all, assignedValue(literal))
	}
	for _, file := range stringsOf(fields["files"]) {
		if _, name, keyed := strings.Cut(file, "="); keyed {
			file = name
		}
		all = append(all, t.read[path.Join(dir, file)])
	}
	for _, field := range []string{"env", "envs"} {
		for _, file := range stringsOf(fields[field]) {
			for line := range strings.Lines(string(t.read[path.Join(dir, file)])) {
				all = append(all, assignedValue(line))
			}
		}
	}
	return all
}

// assignedValue returns the unquoted value of key=value, or the whole line if it has no =.
func assignedValue(line string) []byte {
	line = strings.TrimSpace(line)
	_, value, ok := strings.Cut(line, "=")
	if !ok {
		value = line
	}
	return []byte(strings.Trim(value, `'"`))
}

//go:build verify

package sops_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/addons/sops/sopstest"
	"example.com/fairlead/internal/pkg/linediff"
)

const editsPerFile = 40

var (
	ciphertext = regexp.MustCompile(`ENC\[[^\]]*\]`)
	metadataAt = regexp.MustCompile(`(?m)^(sops:|\t"sops":|sops_|\[sops\])`)
	iniEntry   = regexp.MustCompile("(?m)^[ \t]*(?:(\\[.*\\]) *$|([^#;\\s][^=\n]*?) *= *(?:\"\"\"((?s:.*?))\"\"\"|`(.*)`|\"([^\"\n]*)\"$|'([^'\n]*)'$|(.*)))")
)

func TestEditedFilesAreJudgedAsBySops(t *testing.T) { compareWithSops(t, 3, 14) }

func TestACommentWithAnotherTypeIsRefusedAsBySops(t *testing.T) {
	key := sopstest.NewKey(t)
	edited := strings.Replace(key.Encrypt(t, "a.yaml", "a: b # note\n"), "type:comment", "type:str", 1)

	if _, err := key.Try(t, "a.yaml", edited, "decrypt"); err == nil {
		t.Fatal("sops accepts the edit")
	}

	if _, err := keysOf(t, key).Decrypt("a.yaml", []byte(edited)); err == nil || !strings.Contains(err.Error(), "MAC mismatch") {
		t.Errorf("error = %v, want a MAC mismatch", err)
	}
}

// compareWithSops generates files, has sops encrypt them, and edits the results. Decrypt must accept what sops wrote.
// If it accepts an edited file, it must return the values that sops does. It checks less of the metadata than sops,
// so it may also accept an edit that changes no value.
func compareWithSops(t *testing.T, seed uint64, files int) {
	key := sopstest.NewKey(t)
	keys := keysOf(t, key)

	for i := range files {
		g := generator{rand.New(rand.NewPCG(seed, uint64(i)))}
		name := []string{"a.yaml", "a.json", "a.env", "a.ini", "b.yaml", "a.bin", "c.yaml"}[i%7]
		encrypted := key.Encrypt(t, name, g.file(name), g.flags()...)

		// sops cannot read all that it writes, for example if a comment that selects values has moved.
		plain, err := key.Try(t, name, encrypted, "decrypt")
		if err != nil {
			continue
		}

		original, _ := read(name, plain)

		got, err := keys.Decrypt(name, []byte(encrypted))
		if values, _ := read(name, string(got.Data)); err != nil || values != original {
			t.Fatalf("file %d: got %v and\n%s\nwant\n%s\nfrom\n%s", i, err, got.Data, plain, encrypted)
		}

		for range editsPerFile {
			edited := g.edit(encrypted)

			got, err := keys.Decrypt(name, []byte(edited))
			if err != nil {
				if strings.Contains(err.Error(), canary) {
					t.Fatalf("file %d: the error has a secret: %v", i, err)
				}

				continue
			}

			values, _ := read(name, string(got.Data))
			if values == original {
				continue
			}

			plain, err := key.Try(t, name, edited, "decrypt")
			if want, _ := read(name, plain); err != nil || values != want {
				t.Fatalf("file %d: got\n%s\nbut sops returns %v\n%s\nfrom\n%s\nafter the edit\n%s",
					i, got.Data, err, plain, edited, linediff.Unified("encrypted", "edited", encrypted, edited))
			}
		}
	}
}

// read returns a plaintext's keys, types and values without its layout and comments, and its values joined as for a MAC.
func read(name, text string) (values, joined string) {
	switch path.Ext(name) {
	case ".bin":
		return text, text
	case ".env":
		for line := range strings.SplitSeq(text, "\n") {
			if strings.Trim(line, " \t") != "" && line[0] != '#' {
				values += line + "\n"
				joined += line[strings.Index(line, "=")+1:]
			}
		}
	case ".ini":
		for _, m := range iniEntry.FindAllStringSubmatch(text, -1) {
			value := strings.TrimSpace(strings.Join(m[3:], ""))
			values += fmt.Sprintf("%q %q\n", m[1:3], value)
			joined += value
		}
	case ".json":
		return readJSON(text)
	default:
		return readYAML(text)
	}

	return values, joined
}

func readJSON(text string) (values, joined string) {
	var value any
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		return readYAML(text)
	}

	// Unlike the map, the text has the order of the values.
	_, joined = readYAML(text)

	return fmt.Sprintf("%#v", value), joined
}

func readYAML(text string) (values, joined string) {
	for stream := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node

		if err := stream.Decode(&document); errors.Is(err, io.EOF) {
			return values, joined
		} else if err != nil {
			return err.Error(), err.Error()
		}

		// sops prints an empty document as {}.
		if root := document.Content[0]; len(root.Content) > 0 || root.Value != "" {
			v, j := describe(root)
			values += v
			joined += j
		}
	}
}

func describe(node *yaml.Node) (values, joined string) {
	if node.Kind == yaml.ScalarNode {
		var value any

		_ = node.Decode(&value)

		if value != nil {
			joined = fmt.Sprint(value)
		}

		return fmt.Sprintf("%s %q,", node.ShortTag(), joined), joined
	}

	for i, child := range node.Content {
		v, j := describe(child)
		values += v

		if node.Kind != yaml.MappingNode || i%2 == 1 {
			joined += j
		}
	}

	return node.ShortTag() + "(" + values + ")", joined
}

type generator struct{ *rand.Rand }

func (g generator) pick(options ...string) string { return options[g.IntN(len(options))] }

func (g generator) flags() []string {
	return strings.Fields(g.pick("", "--mac-only-encrypted") + " " + g.pick(
		"", "--unencrypted-suffix=a", "--encrypted-suffix=a", "--encrypted-regex=^(data|b)$", "--unencrypted-regex=^[ab]$",
		"--encrypted-comment-regex=mark:", "--unencrypted-comment-regex=mark:"))
}

func (g generator) keys() []string {
	keys := []string{"a", "b", "data", "c_unencrypted", "d e"}
	g.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })

	return keys[:2+g.IntN(3)]
}

func (g generator) comment(indent string) string {
	return strings.ReplaceAll(g.pick("", "", "", "# note\n", "# mark: x\n", "# mark: x\n# note\n"), "#", indent+"#")
}

func (g generator) file(name string) string {
	switch path.Ext(name) {
	case ".bin":
		return canary + g.pick("", "\x00\xff", "\n")
	case ".env":
		return g.entries()
	case ".ini":
		return g.entries() + g.comment("") + "[a]\n" + g.entries() + "[other]\n" + g.entries()
	case ".json":
		return g.object(2)
	}

	return g.mapping("", 2) + g.pick("", "", "---\n"+g.mapping("", 1), "base: &x {a: 1}\nmerged: {<<: *x, b: 2}\n")
}

func (g generator) entries() (text string) {
	for _, key := range g.keys() {
		text += g.comment("") + key + "=" + g.pick(canary, "", "0123", "a=b", `a\nb`, "`a #b`", `"a" "b"`, "é") + "\n"
	}

	return text
}

func (g generator) scalar() string {
	return g.pick(`"`+canary+`"`, `""`, "null", "true", `"true"`, `"yes"`, `"0123"`, "12", "1.5", "1e+30", `"a\nb\n"`, `"é: #"`, "{}", "[]")
}

func (g generator) object(depth int) string {
	var fields []string

	for _, key := range g.keys() {
		value := g.pick(g.scalar(), g.scalar(), `"\/\ud83d\udd11\u0085"`, "["+g.scalar()+","+g.scalar()+"]")
		if depth > 0 && g.IntN(4) == 0 {
			value = g.object(depth - 1)
		}

		fields = append(fields, `"`+key+`": `+value)
	}

	return "{" + strings.Join(fields, ",") + "}"
}

func (g generator) mapping(indent string, depth int) (text string) {
	for _, key := range g.keys() {
		text += g.comment(indent) + indent + key + ":"

		switch shape := g.IntN(5); {
		case depth > 0 && shape == 0:
			text += "\n" + g.mapping(indent+"  ", depth-1)
		case depth > 0 && shape == 1:
			text += "\n" + g.comment(indent) + indent + "- " + g.scalar() + "\n" + g.comment(indent) + indent + "-\n" + g.mapping(indent+"  ", depth-1)
		default:
			text += " " + g.pick(g.scalar(), g.scalar(), "2024-01-02") + g.pick("", "", "", " # mark: y") + "\n"
		}
	}

	return text
}

// edit changes an encrypted file in a way that needs no key.
func (g generator) edit(text string) string {
	lines := strings.SplitAfter(text, "\n")

	// Most edits are in the content, which precedes the metadata.
	at := g.IntN(len(lines))
	if g.IntN(5) > 0 {
		at = g.IntN(strings.Count(text[:metadataAt.FindStringIndex(text)[0]], "\n") + 1)
	}

	line := lines[at]
	indent := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	value := g.pick(
		"admin", `""`, "", "null", "{}", "[]", "*x", "&x null", "!!binary ''", "!<comment> ''", `"""`, `a\`,
		"ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:comment]", g.pick(ciphertext.FindAllString(text, -1)...))
	key := g.pick("role", "role", "a", "b", "data", "x_unencrypted", "sops", "<<", `"<<"`, "1", "!!binary YQ==", ";a", " a")

	switch g.IntN(10) {
	case 0:
		lines[at] = g.pick("", line+line, "#"+line)
	case 1:
		other := g.IntN(at + 1)
		lines[at] = lines[other]
		lines[other] = line
	case 2:
		lines[at] = ciphertext.ReplaceAllLiteralString(line, value)
	case 3:
		lines[at] = regexp.MustCompile(`type:\w+`).ReplaceAllString(line, "type:"+g.pick("str", "int", "float", "bool", "comment", "x"))
	case 4:
		lines[at] = g.pick(strings.ReplaceAll(line, `"`, ""), strings.Replace(line, ":", ": "+g.pick("!!str", "!!null", "!x", "&x", "!<comment>"), 1))
	case 5:
		document := g.pick("role: admin\n", "role: null\n", "- null\n", "''\n", "# note\n")
		return g.pick(document+"---\n"+text, text+"---\n"+document)
	case 6:
		lines = slices.Insert(lines, at, indent+g.pick("role", "- "+value, "# mark: z", "[role]", "; a = \"\"\"")+"\n")
	default:
		entry := indent + key + ": " + value + "\n"
		if text[0] == '{' {
			entry = fmt.Sprintf("%q: %s,\n", key, g.pick(value, `"`+value+`"`))
		} else if !strings.Contains(text, "\nsops:") {
			entry = key + g.pick("=", " = ", ": ") + value + "\n"
		}

		lines = slices.Insert(lines, at, entry)
	}

	return strings.Join(lines, "")
}

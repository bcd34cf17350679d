package fileutil

import (
	"bytes"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func FuzzCountValues(f *testing.F) {
	for _, seed := range []string{
		"a: |\n  1,2,3\n  - [x\nb: [1, 2]\n",
		"- a: >2-\n     x\n    \"y\n  b: {c, d: e, ? f : g}\n",
		"a: b\n  \"c\nd: [e: f, ? g, 'h''i', \"j\\\"\", &k !l m, *k, [], ] # n, o\n",
		"? - a\n: - b\n? c\n",
		"%YAML 1.1\n--- |\n a\n...\n---\n- - -\n",
		"\ufeffa:\r\n- b\u0085- c\u2028",
		"a: |\nb: 'c\n  d'\n&e f: |\n\n  g\n",
		`{"a":[1,{"b":null}],"c":"d,e"}`,
	} {
		f.Add([]byte(seed))
	}

	f.Fuzz(compareWithParser)
}

// Random bytes are seldom valid YAML, and random tokens often are.
func TestCountValuesAgreesWithTheParser(t *testing.T) {
	tokens := []string{
		"a", "a", "a: ", "a: ", "a:", "- ", "- ", "-", "? ", "?", ": ", ":", "\n", "\n", "\n ", "\n  ", "\n   ", " ", "\t", "\r\n", "\u2028", "é",
		"[", "]", "{", "}", ",", "[a,b]", "{a,b}", "|", ">", "|1", "|-2", "|\n", "'", `"`, `\`, "#", " #", "&a ", "&a", "*a", "! ", "!a", "%", "---", "\n--- ", "\n...\n",
	}
	random := rand.New(rand.NewPCG(1, 1))

	for range 30_000 {
		var text []byte
		for range 1 + random.IntN(14) {
			text = append(text, tokens[random.IntN(len(tokens))]...)
		}

		compareWithParser(t, text)
	}
}

func compareWithParser(t *testing.T, data []byte) {
	nodes, err := parsedNodes(data)
	got := countValues(data, math.MaxInt)

	isEstimated := bytes.Contains(bytes.TrimPrefix(data, []byte(byteOrderMark)), []byte(byteOrderMark)) || len(data) > 0 && data[0] >= 0xfe

	switch {
	case isEstimated && got < (nodes-1)*2/3:
		t.Fatalf("countValues(%q) = %d, want at least two thirds of %d", data, got, nodes)
	case isEstimated:
	case got < nodes-1, got > nodes && errors.Is(err, io.EOF):
		t.Fatalf("countValues(%q) = %d, want %d or one less", data, got, nodes)
	}
}

// parsedNodes counts the nodes of the documents before the first error.
func parsedNodes(data []byte) (nodes int, _ error) {
	var visit func(*yaml.Node)

	visit = func(node *yaml.Node) {
		for _, child := range node.Content {
			nodes++

			visit(child)
		}
	}

	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); err != nil {
			return nodes, err
		}

		visit(&document)
	}
}

func TestTheLimitOfValuesIsTheStatedOne(t *testing.T) {
	csv := strings.Repeat("1,2,3,", 5000)

	for name, c := range map[string]struct {
		text string
		fits bool
	}{
		"block string":        {"a: |\n  " + csv, true},
		"quoted string":       {`a: "` + csv + `"`, true},
		"plain string":        {"a: " + csv, true},
		"comment":             {"# " + csv, true},
		"list at the limit":   {strings.Repeat("- a\n", 4999), true},
		"list past the limit": {strings.Repeat("- a\n", 5000), false},
		"flow list":           {"[" + strings.Repeat("a,", 4999) + "]", true},
	} {
		if err := smallLimit.Check([]byte(c.text)); (err == nil) != c.fits {
			t.Errorf("%s: error = %v, want it to fit: %t", name, err, c.fits)
		}
	}
}

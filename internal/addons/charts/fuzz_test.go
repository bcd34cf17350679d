package charts

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// FuzzCut compares the streaming scanner with a full YAML parse. The scanner may accept an index that the
// parser rejects, because it does not validate other charts.
func FuzzCut(f *testing.F) {
	for _, seed := range []string{
		plainIndex, strings.ReplaceAll(plainIndex, "\n", "\r\n"), `{"entries":{"web":[{"version":"1"}]}}`,
		"entries:\n  a: |\n   b\n  web: [{version: 1}]\n", "entries:\n  a: \"\n  web: \\\"\"\n  'web': \n    - version: >-\n       1\n",
		"entries:\n  a: {b: [c, 'd\n'], \"e\":\"f\"}\n  web:\n  - digest: a\n", "x: y\n z\nentries:\n web:\n -\n  version: 1\n - version: 2\n",
		"entries:\n  a: b\n   # c\n  web: # d\n  - version: 'e'\n    x: &y z\n    v: *y\n...\n", "--- # x\nentries:\n  \"web\": null\n",
		"entries: !  \n web:  ", "entries: !!map # a\n web:\n - version: 1\n", "entries: !!map {web: [{version: 1}]}\n",
		"entries:\n web: !!seq\n - version: 1\n",
	} {
		f.Add(seed)
	}
	f.Fuzz(compareWithParser)
}

// fragments are pieces of YAML. Random sequences of them are often valid YAML, and sometimes a valid index.
var fragments = strings.Split("entries:| web:|  web:|a:|  a:|    b: |version: 1|urls: [u]|\n|\n|\n|\n  |\n    |\n  - |\n    - |- |\"|'|{|}|[|]|,|: |:|#| #| |  |\\|>-|\r\n|text|x: y|---|..."+
	"|\u2028|\t|~|''|\"\"|\nentries:\n  web:\n  - |\nentries:\n web:\n - version: 1\n  |!!str ", "|")

func assemble(picks []byte) string {
	var index strings.Builder
	for _, pick := range picks {
		fragment := fragments[int(pick)%len(fragments)]
		if fragment == ">-" && pick > 128 {
			fragment = "|" // "|" cannot be listed in fragments, where it is the separator
		}
		index.WriteString(fragment)
	}
	return index.String()
}

// FuzzCutFragments is FuzzCut with inputs assembled from fragments, which are more often indexes.
func FuzzCutFragments(f *testing.F) {
	f.Add([]byte("\x00\x08\x02\x0d\x06"))
	f.Fuzz(func(t *testing.T, picks []byte) { compareWithParser(t, assemble(picks)) })
}

// TestScannerAgreesWithParser is a short, deterministic run of FuzzCutFragments.
func TestScannerAgreesWithParser(t *testing.T) {
	random, charts := rand.NewChaCha8([32]byte{}), 0
	for range 3000 {
		picks := make([]byte, 2+random.Uint64()%8)
		_, _ = random.Read(picks)
		index := "entries:\n  a: " + assemble(picks[1:]) + "\n  web:\n  - version: 1\n" + assemble(picks[:1])
		if found, err := wholeReleases(strings.NewReader(index), "web"); err == nil && len(found) > 0 {
			charts++
		}
		compareWithParser(t, index)
	}

	if charts < 150 {
		t.Errorf("only %d indexes were well-formed and had the chart", charts)
	}
}

func compareWithParser(t *testing.T, index string) {
	want, parseErr := wholeReleases(strings.NewReader(index), "web")
	got, err := releasesOf(index, "web")
	if parseErr != nil && !errors.Is(parseErr, errNoChart) || isUnsupported(index, err) {
		return
	}
	if (err != nil) != (parseErr != nil) {
		t.Fatalf("%q\ncut: %v %v; parsed: %v %v", index, got, err, want, parseErr)
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("-parsed +cut:\n%s", diff)
	}
}

// isUnsupported reports whether the scanner failed on syntax that needs a full parser, or on a key indented
// less than the first, where a parser ends the document.
func isUnsupported(index string, err error) bool {
	return err != nil && (strings.ContainsAny(index, "&*?\x00") || strings.Contains(err.Error(), "is indented less"))
}

package charts

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	helmchart "helm.sh/helm/v3/pkg/chart"
	"sigs.k8s.io/yaml"
)

// FuzzIndexAgreesWithHelm checks that the scanner, with its fallback, finds the releases that Helm
// finds in any index that Helm accepts.
func FuzzIndexAgreesWithHelm(f *testing.F) {
	const head = "apiVersion: v1\nentries:\n"
	for _, seed := range []string{
		plainIndex, strings.ReplaceAll(plainIndex, "\n", "\r\n"), "\ufeff---\n" + plainIndex,
		`{"apiVersion":"v1","entries":{"web":[{"version":"1.0.0","urls":["a\/b.tgz"]}]}}`,
		head + "  a:\n  - &a {version: 1.0.0, urls: [a.tgz]}\n  web:\n  - *a\n",
		head + "  ? web\n  : - version: 1.0.0\n",
		head + "  a:\n  - description: \"b\n  web: c\"\n  'web':\n    - version: >-\n        1.0.0\n    -\n",
		head + "  a:\n  - description: |\n      web:\n      - version: 2.0.0\n  web: [{version: 1.0.0, digest: aa}]\n",
	} {
		if found, ok := helmReleases([]byte(seed)); !ok || len(found) == 0 {
			f.Fatalf("Helm finds no release in seed %q", seed)
		}
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, index string) {
		want, ok := helmReleases([]byte(index))
		if !ok {
			return
		}
		got, err := releasesOf(index, "web")
		if errors.Is(err, ErrPermanent) && !errors.Is(err, errNoChart) {
			got = fallbackReleases(t, index)
		}
		if diff := cmp.Diff(want, withVersion(got), cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%q: scanner error %v (-helm +got):\n%s", index, err, diff)
		}
	})
}

// helmReleases decodes an index as Helm's repo.LoadIndexFile does, and returns the releases of the
// chart "web". Importing that package would add Helm's downloaders to the module's dependencies.
func helmReleases(data []byte) (found []release, ok bool) {
	var index struct {
		APIVersion string `json:"apiVersion"`
		Generated  string `json:"generated"`
		Entries    map[string][]struct {
			*helmchart.Metadata
			URLs    []string `json:"urls"`
			Created string   `json:"created"`
			Digest  string   `json:"digest"`
		} `json:"entries"`
	}
	decode := func(data []byte, into any) error { return yaml.UnmarshalStrict(data, into) }
	if json.Valid(data) {
		decode = json.Unmarshal
	}
	if decode(data, &index) != nil || index.APIVersion == "" || !isCanonical(data) {
		return nil, false
	}
	for _, entry := range index.Entries["web"] {
		if entry.Metadata != nil {
			found = append(found, release{Version: entry.Version, URLs: entry.URLs, Digest: entry.Digest})
		}
	}
	return withVersion(found), true
}

// isCanonical excludes what Helm accepts only as a side effect of decoding through JSON: field
// names in another letter case, and numbers, booleans or nulls in place of strings.
func isCanonical(data []byte) bool {
	var document any
	if json.Unmarshal(data, &document) != nil && yaml.Unmarshal(data, &document) != nil {
		return false
	}
	return isCanonicalValue("", document)
}

func isCanonicalValue(key string, value any) bool {
	for _, field := range []string{"apiVersion", "entries", "version", "urls", "digest"} {
		if key != field && strings.EqualFold(key, field) {
			return false
		}
	}
	switch value := value.(type) {
	case map[string]any:
		for name, child := range value {
			if !isCanonicalValue(name, child) {
				return false
			}
		}
	case []any:
		return !slices.ContainsFunc(value, func(child any) bool { return !isCanonicalValue(key, child) })
	case float64, bool:
		return false
	case nil:
		return key != "urls"
	}
	return true
}

// withVersion removes the entries without a version, which can never be selected.
func withVersion(all []release) []release {
	return slices.DeleteFunc(all, func(r release) bool { return r.Version == "" })
}

func fallbackReleases(t *testing.T, index string) []release {
	t.Helper()
	name := filepath.Join(t.TempDir(), "index.yaml")
	if err := os.WriteFile(name, []byte(index), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(filepath.Clean(name))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()

	return decodeIndex(file).charts["web"]
}

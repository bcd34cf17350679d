package follow

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"

	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/promotion"
)

const web = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1, containers: [{name: app, image: 'web:TAG'}]}}"

// repository has every way to set a tag. Each test replaces TAG.
var repository = map[string]string{
	"base/kustomization.yaml":       "resources: [web.yaml, 'https://example.test/remote.yaml']",
	"base/web.yaml":                 web,
	"base/unused.yaml":              "unused: TAG",
	"staging/kustomization.yaml":    "{resources: [../base], replicas: [{name: web, count: 1}], images: [{name: db, newTag: TAG}]}",
	"production/kustomization.yaml": "{resources: [../base], replicas: [{name: web, count: 9}], images: [{name: cache}, {name: db, newTag: TAG}]}",
	"generated/kustomization.yaml":  "configMapGenerator: [{name: c, files: [main=app.conf]}]",
	"generated/app.conf":            "tag TAG",
	"plain/web.yaml":                web,
	"plain/README.md":               "TAG",
	"plain/below/db.yaml":           "{kind: Service, metadata: {name: db}, tag: TAG}",
	"broken/web.yaml":               "{TAG",
	"chart/Chart.yaml":              "{apiVersion: v2, name: web, version: 1.0.0}",
	"chart/values.yaml":             "default: TAG",
	"chart/templates/web.yaml":      "{{ TAG }}",
	"values/staging.yaml":           "{image: {tag: TAG}, host: staging}",
}

func inputsOf(t *testing.T, text string, files map[string]string, tag string) promotion.Inputs {
	t.Helper()
	d, err := definition.Parse("web.yaml", []byte("name: web\nnamespace: web\n"+strings.ReplaceAll(text, "TAG", tag)))
	if err != nil {
		t.Fatal(err)
	}
	tree := fstest.MapFS{"link": {Mode: fs.ModeSymlink, Data: []byte("base")}}
	for name, data := range files {
		tree[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(data, "TAG", tag))}
	}
	from, err := Inputs(t.Context(), &d.Addon().Spec, "", tree)
	if err != nil {
		t.Fatal(err)
	}
	return from.Inputs
}

// edits returns the inputs that a new tag adds.
func edits(t *testing.T, text string) promotion.Inputs {
	t.Helper()
	before, after := inputsOf(t, text, repository, "one"), inputsOf(t, text, repository, "two")
	maps.DeleteFunc(after, func(d promotion.Digest, _ string) bool { return before[d] != "" })
	return after
}

const helm = "helm: {repo: 'https://charts.example.test', chart: web, version: 1.0.0}\n"

func TestInputsCoverWhatAnAddonReads(t *testing.T) {
	const image = "Deployment/web.spec.containers.app.image"
	for text, want := range map[string][]string{
		"git: {path: staging}":                           {image, "kustomization.yaml.images.db.newTag"},
		"git: {path: link}":                              {image},
		"git: {path: generated}":                         {"file app.conf"},
		"git: {path: plain}":                             {image},
		"git: {path: plain}\ndirectory: {recurse: true}": {image, "Service/db.tag"},
		"git: {path: broken}":                            {"file web.yaml"},
		"git: {path: chart, manifests: plain}":           {image, "chart/templates/web.yaml", "values.default"},
		helm + "substitute: {values: {REGION: TAG}}":     {"spec.substitute.values.REGION"},
		helm + "values: {args: [a, TAG]}":                {"values.args", "values.args"},
		helm + "title: TAG":                              nil,
	} {
		if diff := cmp.Diff(want, slices.Sorted(maps.Values(edits(t, text)))); diff != "" {
			t.Errorf("%s: (-want +got):\n%s", text, diff)
		}
	}
}

func TestTheSameEditHasTheSameDigestsWhereverItIsWritten(t *testing.T) {
	for _, pair := range [][2]string{
		{"git: {path: staging}", "git: {path: production}"},
		{"git: {path: base}", "git: {path: plain, repo: 'https://git.example.test/other'}"},
		{helm + "git: {}\nvaluesFiles: [values/staging.yaml]", helm + "values: {host: production, image: {tag: TAG}}"},
		{helm + "parameters: [{name: image.tag, value: TAG}]", helm + "values: {image: {tag: TAG}}"},
	} {
		if a, b := edits(t, pair[0]), edits(t, pair[1]); len(a) == 0 || !maps.Equal(a, b) {
			t.Errorf("%q edits %v, but %q edits %v", pair[0], a, pair[1], b)
		}
	}
}

// Whoever can read the digests can try passwords against them, so many wrong ones must match too.
func TestDigestsDoNotConfirmAGuessedPassword(t *testing.T) {
	const guesses = 100
	for text, distinct := range map[string]bool{
		"{kind: Secret, metadata: {name: db}, stringData: {x: TAG}}": false,
		"{adminPw: TAG}":                           false,
		"{auth: {rootPassword: TAG}}":              false,
		"{env: [{name: DB_PASSWORD, value: TAG}]}": false,
		"{args: [--password=TAG]}":                 false,
		"{url: 'postgres://app:TAG@db'}":           false,
		"TAG":                                      false,
		// SOPS encrypts with a random IV, so its ciphertext is safe to hash.
		"{password: 'ENC[AES256_GCM,data:TAG]'}": true,
		"{image: {tag: TAG}}":                    true,
	} {
		seen := sets.New[string]()
		for i := range guesses {
			inputs := inputsOf(t, "git: {path: app}", map[string]string{"app/a.yaml": text}, fmt.Sprint("guess", i))
			seen.Insert(promotion.Encode(sets.KeySet(inputs)))
		}
		if got := len(seen) == guesses; got != distinct {
			t.Errorf("%s: %d guesses have %d digests, want distinct ones: %t", text, guesses, len(seen), distinct)
		}
	}
}

// Clusters that run different versions of Fairlead compare these digests.
func TestDigestsAreStable(t *testing.T) {
	// printf 'values.tag' | sha256sum; printf 'values.tag\0"one"' | sha256sum
	const want promotion.Digest = 0x937624d11d681483
	if got := inputsOf(t, helm+"values: {tag: TAG}", nil, "one"); got[want] != "values.tag" {
		t.Errorf("the inputs are %v, want %d among them", got, want)
	}
}

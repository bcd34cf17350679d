package gitsync_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/activities/gitsync"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/source"
)

// dumpTemplate prints all that a render was given, in one word.
const dumpTemplate = `{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ .Release.Name }}}, data: {dump: ` +
	`{{ .Release.Name }}.{{ .Release.Namespace }}.{{ .Chart.Name }}.{{ toJson .Values | b64enc }}}}`

var dumpForm = regexp.MustCompile(`dump: (\S+)`)

// TestTheCheckRendersWhatTheGitSyncDefines compares the two for random repositories. Some of their choices are mistakes.
func TestTheCheckRendersWhatTheGitSyncDefines(t *testing.T) {
	var rendered, refused int

	for seed := range uint64(4) {
		repository := randomRepository(rand.New(rand.NewPCG(124, seed)))

		for _, cluster := range []string{"c0", "c1", "c2"} {
			w := newFixture(t, files{"README.md": "text"})
			w.Push("Add everything", repository)
			w.patch(w.object, `{"spec":{"cluster":"`+cluster+`"}}`)

			defined, invalid := w.definedRenders()
			checked, failed := w.checkedRenders(cluster)
			equal(t, checked, defined)
			equal(t, failed, invalid)

			rendered += len(defined)
			refused += len(invalid)
		}
	}

	if rendered < 20 || refused < 10 {
		t.Errorf("the repositories have only %d renders and %d mistakes", rendered, refused)
	}
}

// definedRenders syncs, and returns the render of each Addon, and the files that were skipped.
func (w *fixture) definedRenders() (dumps, invalid []string) {
	_, err := w.run(gitsync.New(w.client, w.source))
	w.must(err)
	w.patch(w.object, "{}") // reads the status

	for _, f := range w.object.Status.Invalid {
		invalid = append(invalid, f.File)
	}

	var all addons.AddonList

	w.must(w.client.List(w.t.Context(), &all))

	for _, a := range all.Items {
		output, err := new(source.Offline).Render(w.t.Context(), &a, os.DirFS(w.Git("rev-parse", "--show-toplevel")))
		w.must(err)

		text, err := output.Text(false)
		w.must(err)

		dumps = append(dumps, strings.TrimRight(dumpForm.FindStringSubmatch(text)[1], "}"))
	}

	return dumps, invalid
}

// checkedRenders returns the renders that `addon check` shows as added, and the files that it fails.
func (w *fixture) checkedRenders(cluster string) (dumps, failed []string) {
	top := w.Git("rev-parse", "--show-toplevel")
	check := checker.Check{
		Dir: filepath.Join(top, "addons"), Repo: top, Against: "HEAD~1", Clusters: []string{cluster},
		Renderer: &source.Offline{Git: &git.Reader{Dir: w.t.TempDir()}},
	}

	var out strings.Builder

	err := check.Run(w.t.Context(), &out)

	for _, match := range dumpForm.FindAllStringSubmatch(out.String(), -1) {
		dumps = append(dumps, match[1])
	}

	for _, match := range regexp.MustCompile(`(?m)^error +\S+/(addons/\w+\.yaml)`).FindAllStringSubmatch(out.String(), -1) {
		failed = append(failed, match[1])
	}

	equal(w.t, err != nil, len(failed) > 0)

	return dumps, failed
}

// randomRepository has three clusters, and eight definitions in JSON.
func randomRepository(r *rand.Rand) files {
	type object = map[string]any

	pick := func(choices ...any) any { return choices[r.IntN(len(choices))] }
	selector := func() any {
		return pick("all", "all", []any{"c0"}, []any{"c1", "c2"}, []any{object{"env": "prod"}}, []any{"c0", object{"env": "prod", "name": "c2"}},
			pick([]any{"c1"}, []any{"c9"}, []any{object{"env": "test"}}))
	}
	values := func() object {
		all := object{}

		for range r.IntN(4) {
			value := pick(r.IntN(9), nil, []any{r.IntN(9)}, "${{ cluster.list }}", "${{ cluster.size }}", "x-${{ cluster.env }}", "$${{ cluster.env }}",
				pick("${{ cluster.name }}", "${{ cluster.rare }}"))
			all[fmt.Sprint("key", r.IntN(3))] = pick(value, object{fmt.Sprint("nested", r.IntN(2)): value})
		}

		return all
	}

	repository := files{"clusters.yaml": fmt.Sprintf(`defaults: {size: 3, list: [a, %d]}
clusters:
  - {name: c0, variables: {env: staging, size: 1, rare: "007"}}
  - {name: c1, variables: {env: prod, list: []}}
  - {name: c2, variables: {env: prod, size: {max: %d}}}
`, r.IntN(9), r.IntN(9))}

	for _, env := range []string{"staging", "prod"} {
		repository["values/"+env+".yaml"] = "fromFile: " + env
		repository["charts/"+env+"/Chart.yaml"] = "{apiVersion: v2, name: " + env + ", version: 1.0.0}"
		repository["charts/"+env+"/values.yaml"] = "key0: {default: true}"
		repository["charts/"+env+"/templates/all.yaml"] = dumpTemplate
	}

	for i := range 8 {
		var overrides []object

		for range r.IntN(3) {
			o := object{"clusters": selector(), "values": pick(values(), values(), nil), "namespace": "${{ cluster.name }}", "valuesFiles": nil}
			delete(o, slices.Sorted(maps.Keys(o))[1+r.IntN(3)])
			overrides = append(overrides, o)
		}

		text, _ := json.Marshal(object{ // it has only JSON's own types
			"name": fmt.Sprint("a", i), "namespace": "shop", "git": object{"path": pick("charts/prod", "charts/${{ cluster.env }}")},
			"clusters": selector(), "exceptClusters": pick(nil, nil, []any{"c1"}), "overrides": overrides,
			"values": values(), "valuesFiles": []string{"values/${{ cluster.env }}.yaml"},
		})
		repository[fmt.Sprintf("addons/a%d.yaml", i)] = string(text)
	}

	return repository
}

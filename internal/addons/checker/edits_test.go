package checker_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/pkg/testutil"
)

// This file edits a model of a repository at random. The model says what each cluster gets without parsing, resolving or
// rendering anything, and the check must list exactly the differences.

func TestEveryEditIsListed(t *testing.T) {
	for seed := range uint64(3) {
		checkRandomEdits(t, seed)
	}
}

func checkRandomEdits(t *testing.T, seed uint64) {
	t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
		m := newModel(rand.New(rand.NewPCG(seed, 0)))
		repo := testutil.NewGitRepo(t, m.files())

		for range 15 {
			before := m.facts()
			previous := m.files()

			for range 1 + m.IntN(3) {
				m.edit()
			}

			files := m.files()
			for name := range previous {
				files[name] += "" // a file without text is deleted
			}

			repo.Push("Edit", files)
			got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1"})
			want := differences(before, m.facts())

			if diff := cmp.Diff(want, listed(got)); diff != "" || !strings.HasSuffix(got, "<nil>") {
				t.Fatalf("(-want +got):\n%s\n%s\n%s", diff, got, repo.Git("show"))
			}
		}
	})
}

var (
	modelClusters = []string{"c0", "c1", "c2", "c3"}
	// modelSettings has the values that a setting may take.
	modelSettings = map[string][]any{
		"manualSync": {true}, "prune": {true}, "suspend": {true}, "test": {true}, "adopt": {true}, "createNamespace": {true},
		"hookTimeout": {700, 800}, "replacePolicy": {"OnApproval"}, "title": {"a", "b"},
		"windows": {[]any{fields{"cron": "0 1 * * *", "duration": "1h"}}, []any{fields{"cron": "0 2 * * *", "duration": "1h"}}},
	}
	modelSelectors = []modelSelector{
		{"all", func(string, fields) bool { return true }},
		{[]any{"c1", "c2"}, func(name string, _ fields) bool { return name == "c1" || name == "c2" }},
		{[]any{fields{"env": "prod"}}, func(_ string, v fields) bool { return v["env"] == "prod" }},
		{[]any{fields{"canary": true}}, func(_ string, v fields) bool { return v["canary"] == true }},
		{[]any{"c0", fields{"env": "prod", "canary": false}}, func(name string, v fields) bool { return name == "c0" || v["env"] == "prod" && v["canary"] == false }},
	}
)

type fields = map[string]any

type modelSelector struct {
	written any
	selects func(cluster string, variables fields) bool
}

type model struct {
	*rand.Rand

	variables map[string]fields
	addons    map[string]*modelAddon
	// versions counts the edits of each file, by a name that a move does not change.
	versions map[string]int
}

// modelAddon reads a plain and an encrypted file for each env: a chart as values files, and otherwise as manifests.
type modelAddon struct {
	isChart, isPlain bool
	// moves counts how often the definition and its folder have moved.
	moves              int
	clusters, override modelSelector
	// shared and overridden hold settings, and a chart's value "size".
	shared, overridden fields
}

func pick[T any](m *model, choices ...T) T { return choices[m.IntN(len(choices))] }

func newModel(r *rand.Rand) *model {
	m := &model{Rand: r, variables: map[string]fields{}, addons: map[string]*modelAddon{}, versions: map[string]int{}}

	for _, name := range modelClusters {
		m.variables[name] = fields{"env": pick(m, "dev", "prod"), "canary": false, "zone": 0}
	}

	m.variables["c3"]["env"] = "prod" // a selector may name only a value that some cluster has

	for _, name := range []string{"a", "b", "c", "d"} {
		m.addons[name] = m.newAddon()
	}

	return m
}

func (m *model) newAddon() *modelAddon {
	return &modelAddon{
		isChart: m.IntN(2) == 0, clusters: pick(m, modelSelectors[0], pick(m, modelSelectors...)), override: pick(m, modelSelectors...),
		shared: fields{}, overridden: fields{"manualSync": true},
	}
}

func (m *model) edit() {
	name := pick(m, "a", "b", "c", "d")

	a := m.addons[name]
	if a == nil {
		m.addons[name] = m.newAddon()
		return
	}

	setting := pick(m, slices.Sorted(maps.Keys(modelSettings))...)
	file := name + pick(m, "/dev/", "/prod/")

	pick(m,
		func() { m.variables[pick(m, "c0", "c1", "c2")]["env"] = pick(m, "dev", "prod") },
		func() { m.variables[pick(m, modelClusters...)]["canary"] = pick(m, true, false) },
		func() { m.variables[pick(m, modelClusters...)]["zone"] = m.IntN(3) },
		func() { a.clusters = pick(m, modelSelectors...) },
		func() { a.override = pick(m, modelSelectors...) },
		func() { a.shared[setting] = pick(m, modelSettings[setting]...) },
		func() { a.overridden[setting] = pick(m, nil, pick(m, modelSettings[setting]...)) },
		func() { clear(pick(m, a.shared, a.overridden)) },
		func() { pick(m, a.shared, a.overridden)["size"] = m.IntN(3) },
		func() { m.versions[file+"plain.yaml"]++ },
		func() { m.versions[file+"sops.yaml"]++ },
		func() { a.moves++ },
		func() { a.isPlain = !a.isPlain && name != "a" }, // with one definition that has clusters, the output names them
		func() {
			if name != "a" {
				delete(m.addons, name)
			}
		},
	)()
}

func (a *modelAddon) folder(name string) string { return fmt.Sprint(name, a.moves) }

// ciphertext differs between any two files and versions.
func (m *model) ciphertext(name, env string) int {
	return int(name[0])*100_000 + len(env)*1000 + m.versions[name+"/"+env+"/sops.yaml"]
}

func (m *model) files() map[string]string {
	var entries []fields
	for _, name := range modelClusters {
		entries = append(entries, fields{"name": name, "variables": m.variables[name]})
	}

	files := map[string]string{
		"clusters.yaml":          asJSON(fields{"clusters": entries}),
		"chart/Chart.yaml":       "{apiVersion: v2, name: chart, version: 1.0.0}",
		"chart/templates/a.yaml": configMap("'{{ .Release.Name }}'", "{values: {{ toJson .Values | quote }}}"),
	}

	for name, a := range m.addons {
		files["addons/"+a.folder(name)+".yaml"] = asJSON(a.definition(name))

		for _, env := range []string{"dev", "prod"} {
			dir := a.folder(name) + "/" + env
			plain := fmt.Sprintf("{file: %s%d}", env, m.versions[name+"/"+env+"/plain.yaml"])
			secret := "password: %s"

			if !a.isChart {
				plain = configMap(name, plain)
				secret = secretText
			}

			files[dir+"/plain.yaml"] = plain
			files[dir+"/sops.yaml"] = encrypted(secret, m.ciphertext(name, env))
		}
	}

	return files
}

func (a *modelAddon) definition(name string) fields {
	written := func(from fields) fields {
		out := maps.Clone(from)
		delete(out, "size")

		if a.isChart {
			out["values"] = fields{}
			if from["size"] != nil {
				out["values"] = fields{"size": from["size"]}
			}
		}

		return out
	}

	d := written(a.shared)
	dir := a.folder(name) + "/dev"

	if !a.isPlain {
		override := written(a.overridden)
		override["clusters"] = a.override.written
		d["clusters"] = a.clusters.written
		d["overrides"] = []any{override}
		dir = a.folder(name) + "/${{ cluster.env }}"
	}

	maps.Copy(d, fields{"name": name, "namespace": name, "git": fields{"path": dir}, "decryption": fields{"secretRef": fields{"name": "age"}}})

	if a.isChart {
		d["git"] = fields{"path": "chart"}
		d["valuesFiles"] = []string{dir + "/plain.yaml", dir + "/sops.yaml"}
	}

	if a.isChart && !a.isPlain {
		d["parameters"] = []any{fields{"name": "zone", "value": "${{ cluster.zone }}"}}
	}

	return d
}

func asJSON(value any) string {
	text, _ := json.Marshal(value) // it has only JSON's own types
	return string(text)
}

// facts returns the settings, the ciphertext and the objects of each "ADD-ON in CLUSTER".
func (m *model) facts() map[string]map[string]string {
	all := map[string]map[string]string{}

	for cluster, variables := range m.variables {
		for name, a := range m.addons {
			if a.isPlain || a.clusters.selects(cluster, variables) {
				all[name+" in "+cluster] = m.factsOf(name, cluster)
			}
		}
	}

	return all
}

func (m *model) factsOf(name, cluster string) map[string]string {
	a := m.addons[name]
	variables := m.variables[cluster]
	got := maps.Clone(a.shared)

	if a.isPlain {
		variables = fields{"env": "dev"}
	} else if a.override.selects(cluster, variables) {
		maps.Copy(got, a.overridden)
	}

	env := fmt.Sprint(variables["env"])
	facts := map[string]string{
		"sops":    fmt.Sprint(a.isChart, m.ciphertext(name, env)),
		"objects": fmt.Sprint(env, m.versions[name+"/"+env+"/plain.yaml"]),
	}

	if a.isChart {
		facts["objects"] += fmt.Sprint(" chart ", got["size"], " ", variables["zone"])
	}

	for setting := range modelSettings {
		facts[setting] = asJSON(got[setting])
	}

	return facts
}

// differences returns sorted lines such as "a in c0: manualSync".
func differences(before, after map[string]map[string]string) (lines []string) {
	for where := range before {
		if after[where] == nil {
			lines = append(lines, where+": removed")
		}
	}

	for where, facts := range after {
		if before[where] == nil {
			lines = append(lines, where+": added")
			continue
		}

		for name, value := range facts {
			if before[where][name] != value {
				lines = append(lines, where+": "+name)
			}
		}
	}

	return slices.Sorted(slices.Values(lines))
}

var (
	sectionHead = regexp.MustCompile(`^(\w+) in ([\w, ]+): (\w+)`)
	sectionLine = regexp.MustCompile(`(?m)^(?:setting (\w+)|(sops|input) |--- )`)
)

// listed returns the changes in the output of a check, as differences words them.
func listed(output string) (lines []string) {
	for _, section := range strings.Split(output, "\n=== ")[1:] {
		head := sectionHead.FindStringSubmatch(section)
		what := []string{head[3]}

		if head[3] == "changed" {
			what = nil

			for _, match := range sectionLine.FindAllStringSubmatch(section, -1) {
				what = append(what, max(match[1], match[2]))
			}
		}

		for cluster := range strings.SplitSeq(head[2], ", ") {
			for _, name := range what {
				if name == "" {
					name = "objects"
				}

				lines = append(lines, head[1]+" in "+cluster+": "+name)
			}
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(lines)))
}

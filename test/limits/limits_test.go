// Package limits_test gives each reader of user input a small file that would take gigabytes to parse.
package limits_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/activities/provider"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/cmd/backup"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/importer"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/sites"
)

const (
	// A refusal may take this much CPU time and memory. CPU time, unlike wall time, holds on a busy machine.
	maxCPU    = 2 * time.Second
	maxMemory = 200_000_000
	// memoryCap stops a reader that has no limit before it harms the machine.
	memoryCap = 1 << 30

	// childVariable is set in the process that runs one row.
	childVariable = "FAIRLEAD_TEST_LIMITS_CHILD"

	head        = "name: x\nnamespace: x\ngit: {path: m}\n"
	application = "apiVersion: argoproj.io/v1alpha1\nkind: Application\n"
	sopsSection = `"sops": {"mac": "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]"}`

	tooLarge = "MiB after expanding aliases"
	tooMany  = "values"
	tooDeep  = "200 levels"
)

// aliases is 130 kB of YAML that expands to 1 GB.
var aliases = "s: &s " + strings.Repeat("x", 100_000) + "\nr: [" + strings.Repeat("*s,", 10_000) + "]\n"

func TestEveryReaderRefusesInputPastItsLimit(t *testing.T) {
	nested := strings.Repeat(`{"a": `, 9000) + "1" + strings.Repeat("}", 9000)
	index := "apiVersion: v1\nentries:\n  c:\n  - version: 1.0.0\n"

	// A row's text is start followed by the given number of copies of repeated.
	for _, row := range []struct {
		name            string
		read            func(t *testing.T, text []byte) error
		start, repeated string
		copies          int
		want            string
	}{
		{name: "definition", read: readDefinition, start: head + aliases, want: tooLarge},
		{name: "clusters file", read: readClusters, start: aliases, want: tooLarge},
		{name: "defaults of many clusters", read: readClusters, start: "defaults:\n" + numbered(20_000, "  k%d: v\n") + "clusters:\n" + numbered(1000, "- {name: c%d}\n"), want: "variables"},
		{name: "catalog", read: readCatalog, start: "entries:\n", repeated: "entries:\n", copies: 10_000, want: "duplicate keys"},
		{name: "values of the install form", read: readForm, start: aliases, want: tooLarge},
		{name: "values file", read: readValues, start: aliases, want: tooLarge},
		{name: "values file before a render", read: tryValues, start: aliases, want: tooLarge},
		{name: "values in a digest", read: digestValues, start: aliases, want: "one input"},
		{name: "values files that add up", read: renderValuesFiles, start: expandingTo(60), want: together},
		{name: "long lists that add up", read: renderValuesFiles, start: "a:\n", repeated: "- a\n", copies: 200_000, want: together},
		{name: "list just past the limit", read: tryValues, start: "a:\n", repeated: "- a\n", copies: 510_000, want: "500000 values"},
		{name: "long list", read: renderOneValuesFile, start: "a:\n", repeated: "- a\n", copies: 1_900_000, want: "500000 values"},
		{name: "long list in a digest", read: digestValues, start: "a:\n", repeated: "- a\n", copies: 1_900_000, want: "one input"},
		{name: "values file and Secret", read: renderOwnSecret, start: expandingTo(60), want: together},
		{name: "values files of helmCharts", read: renderHelmCharts, start: expandingTo(60), want: together},
		{name: "values files in a digest", read: digestValuesFiles, start: expandingTo(60), want: "one input"},
		{name: "definitions that add up", read: readDefinitions, start: head + "values: " + expandingTo(9), want: together},
		{name: "variables of many definitions", read: readWithVariable, repeated: "x", copies: 100_000, want: "variables"},
		{name: "long key in a digest", read: digestLongKey, start: "? " + strings.Repeat("k", 100_000) + "\n:\n" + numbered(3000, "  k%d: v\n"), want: "one input"},
		{name: "SOPS file in YAML", read: readSOPS, start: "a: " + nested + "\n" + sopsSection, want: tooDeep},
		{name: "SOPS file in JSON", read: readSOPS, start: `{"a": ` + nested + "," + sopsSection + "}", want: tooDeep},
		{name: "index in flow style", read: readIndex, start: "{entries: {c: [", repeated: "a,", copies: 10_000_000, want: "2000000 values"},
		{name: "small index in flow style", read: readIndex, start: "{entries: {c: [", repeated: "?a,", copies: 680_000, want: "limit"},
		{name: "version in an index", read: readIndex, start: index, repeated: "    a:\n", copies: 10_000, want: "duplicate keys"},
		{name: "imported manifest", read: importFile, start: application + "metadata: {name: a}\n" + aliases, want: tooLarge},
		{name: "imported manifests that add up", read: importCopies, start: application + "metadata: {name: a}\nx: " + expandingTo(60), want: together},
		{name: "imported output of kubectl", read: importFile, start: application + "metadata:\n  name: a\n  uid: a\n" + aliases, want: tooLarge},
		{name: "ApplicationSet", read: importFile, start: matrix(), want: "1000000 values"},
		{name: "parameters of an ApplicationSet", read: importFile, start: longTemplate(false, strings.Repeat("{{a}}", 10_000)), want: "16 MiB"},
		{name: "template of an ApplicationSet", read: importFile, start: longTemplate(true, "{{range until 10000}}{{$.a}}{{end}}"), want: "16 MiB"},
		{name: "function in an ApplicationSet", read: importIsolated, start: longTemplate(true, `{{repeat 600000000 "x" | len}}`), want: "memory limit of 150 MiB"},
		{name: "loop in an ApplicationSet", read: importIsolated, start: longTemplate(true, `{{$l := list}}{{range until 100000}}{{$l = list $l (upper $.a)}}{{end}}`), want: "memory limit of 150 MiB"},
		{name: "variables of a Kustomization", read: importChild, start: kustomization("child") + "  targetNamespace: '", repeated: "${A}", copies: 10_000, want: "16 MiB"},
		{name: "providers file", read: readProviders, start: aliases, want: tooLarge},
		{name: "tokens file", read: readTokens, start: aliases, want: tooLarge},
		{name: "targets file", read: readTargets, start: "targets:\n", repeated: "- a\n", copies: 1_000_000, want: tooMany},
		{name: "gateway clients", read: readNetworks, start: aliases, want: tooLarge},
		{name: "settings being edited", read: editSettings, start: "items:\n", repeated: "- a\n", copies: 1_000_000, want: tooMany},
		{name: "contexts", read: readContexts, start: aliases, want: tooLarge},
		{name: "backup", read: restoreCopies, repeated: " ", copies: 1 << 20, want: "limit of 512 MiB"},
		{name: "values in a backup", read: restoreCopies, repeated: "0,", copies: 1 << 17, want: tooMany},
	} {
		t.Run(row.name, func(t *testing.T) {
			if os.Getenv(childVariable) == "" {
				runInChild(t)
				return
			}

			must(t, syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: memoryCap, Max: memoryCap}))
			text := []byte(row.start + strings.Repeat(row.repeated, row.copies))

			var err error

			cpu := cpuOf(t, func() { err = row.read(t, text) })
			if err == nil || !strings.Contains(err.Error(), row.want) || !strings.Contains(err.Error(), "limit") {
				t.Errorf("error = %.500v, want one that names the limit, with %q", err, row.want)
			}

			// Sys never shrinks, so it is the peak.
			var memory runtime.MemStats

			runtime.ReadMemStats(&memory)

			// This covers the limited children that have been stopped. Maxrss is in KiB.
			var children syscall.Rusage

			must(t, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &children))
			cpu += time.Duration(children.Utime.Nano() + children.Stime.Nano())
			peak := max(int64(memory.Sys), children.Maxrss<<10) // #nosec G115 -- below memoryCap

			t.Logf("%s of CPU, %d MB", cpu.Round(time.Millisecond), peak/1e6)

			if cpu > maxCPU || peak > maxMemory {
				t.Errorf("want at most %s and %d MB", maxCPU, maxMemory/1_000_000)
			}
		})
	}
}

// runInChild runs the test in a process of its own, whose memory can be capped and measured.
func runInChild(t *testing.T) {
	t.Helper()

	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=20s", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$") // #nosec G204 G702 -- this test binary
	cmd.Env = append(os.Environ(), childVariable+"=1", "GOGC=100", "XDG_CONFIG_HOME="+t.TempDir())

	out, err := cmd.CombinedOutput()
	t.Logf("%.1000s", out)
	must(t, err)
}

// matrix returns an ApplicationSet of 27 million Applications.
func matrix() string {
	list := "{list: {elements: [" + numbered(300, "{a: a%d},") + "]}}"
	inner := "{matrix: {generators: [" + list + "," + list + "]}}"

	return "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: a}\n" +
		"spec: {template: {metadata: {name: '{{a}}'}}, generators: [{matrix: {generators: [" + list + "," + inner + "]}}]}\n"
}

// longTemplate returns an ApplicationSet whose parameter a has 100 kB.
func longTemplate(goTemplate bool, name string) string {
	return "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: a}\n" +
		fmt.Sprintf("spec: {goTemplate: %t, template: {metadata: {name: '%s'}}, generators: [{list: {elements: [{a: %s}]}}]}\n", goTemplate, name, strings.Repeat("x", 100_000))
}

func fileWith(t *testing.T, text []byte) string {
	t.Helper()

	name := filepath.Join(t.TempDir(), "file.yaml")
	must(t, os.WriteFile(name, text, 0o600))

	return name
}

func readDefinition(_ *testing.T, text []byte) error {
	_, err := definition.Parse("x.yaml", text)
	return err
}

func readClusters(_ *testing.T, text []byte) error {
	return definition.ParseClusters("clusters.yaml", text).Err
}

func readCatalog(t *testing.T, text []byte) error {
	_, err := definition.LoadCatalog(fileWith(t, text))
	return err
}

func readForm(_ *testing.T, text []byte) error {
	_, err := new(definition.CatalogEntry).Definition("x", definition.CatalogInstall{ValuesYAML: string(text)})
	return err
}

func readValues(_ *testing.T, text []byte) error {
	_, err := render.Values(text)
	if err != nil {
		_, err = render.HelmValues(text)
	}

	return err
}

func tryValues(t *testing.T, text []byte) error {
	return render.TryYAML(t.Context(), "values.yaml", text)
}

// digestValues returns an error if the text counts as one input. A digest cannot fail, so that is its refusal.
func digestValues(t *testing.T, text []byte) error {
	spec := &addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Path: "m"}}, ValuesFiles: []string{"values.yaml"}}

	digests, err := follow.Inputs(t.Context(), spec, "", fstest.MapFS{"values.yaml": {Data: text}})
	must(t, err)

	for _, name := range digests.Inputs {
		if name == "values" {
			return errors.New("past the limit, the file is one input")
		}
	}

	return nil
}

func readSOPS(_ *testing.T, text []byte) error {
	_, err := sops.Redact("a.yaml", bytes.Replace(text, []byte("\n\"sops\""), []byte("\nsops"), 1))
	return err
}

func readIndex(t *testing.T, text []byte) error {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(text) }))
	defer server.Close()

	_, err := (&charts.Fetcher{Dir: t.TempDir()}).Resolve(t.Context(), charts.Source{Repo: server.URL, Chart: "c"}, nil)

	return err
}

func importFile(t *testing.T, text []byte) error { return importPath(t, fileWith(t, text)) }

// importPath returns the import's error with its report, in which it lists the apps that it refuses.
func importPath(t *testing.T, path string) error {
	o := importer.Options{Files: []string{path}, Out: t.TempDir()}
	o.Select(nil, nil)

	var report strings.Builder

	err := o.Run(t.Context(), strings.NewReader(""), &report)

	return fmt.Errorf("%w\n%s", err, report.String())
}

// kustomization returns the start of a Flux Kustomization whose folder has its name.
func kustomization(name string) string {
	return fmt.Sprintf("apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: %s, namespace: flux}\n"+
		"spec:\n  path: ./%[1]s\n  sourceRef: {kind: GitRepository, name: r}\n", name)
}

// importChild imports a Kustomization that substitutes 100 kB for ${A} in the text, and closes the text's last quote.
func importChild(t *testing.T, text []byte) error {
	parent := "{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: r, namespace: flux}, spec: {url: 'https://git.example/r'}}\n---\n" +
		kustomization("parent") + "  postBuild: {substitute: {A: " + strings.Repeat("x", 100_000) + "}}\n"

	dir := t.TempDir()
	must(t, os.CopyFS(dir, fstest.MapFS{"parent.yaml": {Data: []byte(parent)}, "parent/child.yaml": {Data: append(text, '\'')}}))

	return importPath(t, dir)
}

func readProviders(t *testing.T, text []byte) error {
	_, err := provider.Load(fileWith(t, text), nil, slog.Default())
	return err
}

func readTokens(t *testing.T, text []byte) error {
	_, err := tokenstore.Open(fileWith(t, text), "", slog.Default(), clock.RealClock{})
	return err
}

func readTargets(t *testing.T, text []byte) error {
	_, err := sites.Open(fileWith(t, text), slog.Default(), clock.RealClock{})
	return err
}

func readNetworks(t *testing.T, text []byte) error {
	_, err := gateway.LoadNetworks(fileWith(t, text))
	return err
}

func editSettings(_ *testing.T, text []byte) error {
	file := settingstore.EntryFile{List: "items", Key: "name", Validate: func([]byte) error { return nil }}
	_, err := file.Apply(text, func(*settingstore.EntryList) error { return nil })

	return err
}

func readContexts(t *testing.T, text []byte) error {
	dir := filepath.Join(os.Getenv("XDG_CONFIG_HOME"), "fairlead")
	must(t, os.MkdirAll(dir, 0o700))
	must(t, fileutil.WriteAtomic(filepath.Join(dir, "contexts.yaml"), text, 0o600))

	_, err := contexts.Load()

	return err
}

// restoreCopies restores a backup that expands to 1,000 copies of the text.
func restoreCopies(t *testing.T, text []byte) error {
	var member bytes.Buffer

	compressed := gzip.NewWriter(&member)
	_, err := compressed.Write(text)
	must(t, errors.Join(err, compressed.Close()))

	cmd := backup.RestoreCommand()
	cmd.SetArgs([]string{fileWith(t, bytes.Repeat(member.Bytes(), 1000))})
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)

	return cmd.ExecuteContext(t.Context())
}

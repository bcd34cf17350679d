package folder_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"example.com/fairlead/internal/addons/folder"
)

// escapeDetector records the requests and commands of a build.
type escapeDetector struct {
	url      string
	requests atomic.Int32
	marker   string // a file that exists once a program has run
}

// newEscapeDetector starts a loopback server, and puts fake programs in PATH that record their calls.
func newEscapeDetector(t testing.TB) *escapeDetector {
	t.Helper()
	o := &escapeDetector{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		o.requests.Add(1)
		if _, err := io.WriteString(w, configMap("fetched")); err != nil {
			t.Errorf("answer: %v", err)
		}
	}))
	t.Cleanup(server.Close)
	o.url = server.URL
	bin := t.TempDir()
	o.marker = filepath.Join(bin, "was-run")
	for _, program := range []string{"git", "helm", "helmV3", "docker", "sh"} {
		script := "#!/bin/bash\necho \"$0 $@\" >> " + o.marker + "\nexit 1\n"
		if err := os.WriteFile(filepath.Join(bin, program), []byte(script), 0o700); err != nil { // #nosec G306 -- a program
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin)
	t.Setenv("TMPDIR", t.TempDir())
	return o
}

// checkUntouched fails the test if a build sent a request, ran a program or left temporary files.
func (o *escapeDetector) checkUntouched(t testing.TB) {
	t.Helper()
	if n := o.requests.Load(); n > 0 {
		t.Errorf("the build made %d requests", n)
	}
	if ran, err := os.ReadFile(o.marker); err == nil {
		t.Errorf("the build ran\n%s", ran)
	}
	left, err := filepath.Glob(filepath.Join(os.TempDir(), "kustomize-*"))
	if err != nil || len(left) > 0 {
		t.Errorf("the build left %v (%v)", left, err)
	}
}

func TestKustomizationIsConfinedToTheRepository(t *testing.T) {
	o := newEscapeDetector(t)
	const plugin = "apiVersion: builtin\nkind: %s\nmetadata: {name: p}\n%s"
	fetched := "is not in the repository: remote resources are not fetched; commit a copy"
	for name, tt := range map[string]struct {
		kustomization string
		more          repository
		want          string
	}{
		"a base outside":                          {kustomization: "resources: [../../base]", want: "it is outside of the repository"},
		"a base outside and back":                 {kustomization: "resources: [../../../repository/base]", want: "it is outside of the repository"},
		"a file of the host":                      {kustomization: "resources: [/etc/passwd]", want: "/etc/passwd: it is outside of the repository"},
		"a file above the repository":             {kustomization: "configMapGenerator: [{name: a, files: [../../x]}]", want: "it is outside of the repository"},
		"a patch outside":                         {kustomization: "resources: [x.yaml]\npatches: [{path: ../../x.yaml}]", want: "it is outside of the repository"},
		"a link outside":                          {kustomization: "resources: [link.yaml]", more: repository{"app/link.yaml": "-> ../../x.yaml"}, want: "app/link.yaml: it is outside of the repository"},
		"a linked base outside":                   {kustomization: "resources: [link]", more: repository{"app/link": "-> /etc"}, want: "the link app/link leads to /etc"},
		"a linked kustomization":                  {kustomization: "-> ../../kustomization.yaml", want: "it is outside of the repository"},
		"a resource by http":                      {kustomization: "resources: ['URL/x.yaml']", want: "app/kustomization.yaml: resources: URL/x.yaml " + fetched},
		"a resource by HTTP":                      {kustomization: "resources: ['HTTP:URL']", want: fetched},
		"a field name in another case":            {kustomization: "REſOURCES: ['URL/x.yaml']", want: fetched},
		"a base in git":                           {kustomization: "bases: ['https://127.0.0.1/a/b?ref=main']", want: fetched},
		"a base in git by ssh":                    {kustomization: "resources: ['git@127.0.0.1:a/b']", want: fetched},
		"a base on GitHub":                        {kustomization: "resources: [github.com/a/b]", want: fetched},
		"a local folder named like a remote base": {kustomization: "resources: [github.com/a/b]", more: repository{"app/github.com/a/b/kustomization.yaml": "resources: []"}, want: fetched},
		"a repository of the host":                {kustomization: "resources: ['file:///tmp/x.git']", want: fetched},
		"a forced git":                            {kustomization: "resources: ['git::https://127.0.0.1/x']", want: fetched},
		"a URL with a line end":                   {kustomization: "resources: [\"https://127.0.0.1/a/b\\n\"]", want: "is not in the repository"},
		"a component in git":                      {kustomization: "components: ['https://127.0.0.1/a/b']", want: "components: https://127.0.0.1/a/b " + fetched},
		"a configuration by http":                 {kustomization: "configurations: ['URL/x.yaml']", want: fetched},
		"a definition by http":                    {kustomization: "crds: ['URL/x.yaml']", want: fetched},
		"a schema by http":                        {kustomization: "openapi: {path: 'URL/x.json'}", want: fetched},
		"a patch by http":                         {kustomization: "patches: [{path: 'URL/x.yaml'}]", want: fetched},
		"an old patch by http":                    {kustomization: "patchesStrategicMerge: ['URL/x.yaml']", want: fetched},
		"a JSON patch by http":                    {kustomization: "patchesJson6902: [{target: {kind: A, name: a}, path: 'URL/x.yaml'}]", want: fetched},
		"a replacement by http":                   {kustomization: "replacements: [{path: 'URL/x.yaml'}]", want: fetched},
		"a file of a ConfigMap":                   {kustomization: "configMapGenerator: [{name: a, files: ['URL/x']}]", want: fetched},
		"a file of a Secret, with key":            {kustomization: "secretGenerator: [{name: a, files: ['key=URL/x']}]", want: fetched},
		"an env of a Secret":                      {kustomization: "secretGenerator: [{name: a, envs: ['URL/x']}]", want: fetched},
		"an old env of a ConfigMap":               {kustomization: "configMapGenerator: [{name: a, env: 'URL/x'}]", want: fetched},
		"behind an alias":                         {kustomization: "x: &x ['URL/x.yaml']\nresources: *x", want: fetched},
		"in a second kustomization":               {kustomization: "resources: [below]", more: repository{"app/below/kustomization.yaml": "resources: ['URL/x.yaml']"}, want: "app/below/kustomization.yaml: resources: "},
		"in a linked kustomization":               {kustomization: "-> real.yaml", more: repository{"app/real.yaml": "resources: ['URL/x.yaml']"}, want: fetched},
		"a kustomization of two parts":            {kustomization: "resources: []\n---\nresources: ['URL/x.yaml']", want: "it has 2 documents, but kustomize would read only the first"},
		"a key twice":                             {kustomization: "resources: []\nresources: ['URL/x.yaml']", want: `app/kustomization.yaml: document 1 (line 1): line 2: key "resources" is already set in line 1`},
		"a chart":                                 {kustomization: "helmCharts: [{name: a, repo: 'URL'}]", want: "helmCharts: this way of including a Helm chart is not supported"},
		"a chart in the legacy field":             {kustomization: "helmChartInflationGenerator: [{chartName: a}]", want: "helmChartInflationGenerator: this way of including a Helm chart is not supported"},
		"a chart by a plugin":                     {kustomization: "generators: [g.yaml]", more: repository{"app/g.yaml": fmt.Sprintf(plugin, "HelmChartInflationGenerator", "repo: URL\n")}, want: "generators: g.yaml: this way of including a Helm chart is not supported"},
		"a plugin that is a program":              {kustomization: "generators: [g.yaml]", more: repository{"app/g.yaml": "apiVersion: x/v1\nkind: Program\nmetadata: {name: a}\n"}, want: "app/kustomization.yaml: generators: g.yaml: Program would run a program or container"},
		"a function in a container":               {kustomization: "transformers:\n- |-\n  apiVersion: x/v1\n  kind: F\n  metadata: {name: a, annotations: {config.kubernetes.io/function: 'container: {image: x}'}}", want: "F would run a program or container"},
		"a function that is a program":            {kustomization: "validators: [v.yaml]", more: repository{"app/v.yaml": "apiVersion: x/v1\nkind: F\nmetadata: {name: a, annotations: {config.kubernetes.io/function: 'exec: {path: ./x}'}}"}, want: "F would run a program or container"},
		"a plugin that fetches":                   {kustomization: "generators: [g.yaml]", more: repository{"app/g.yaml": fmt.Sprintf(plugin, "ConfigMapGenerator", "files: ['k=URL/x']\n")}, want: fetched},
		"a plugin in a List that fetches":         {kustomization: "transformers: [g.yaml]", more: repository{"app/g.yaml": "apiVersion: v1\nkind: List\nitems: [{apiVersion: builtin, kind: PatchTransformer, metadata: {name: p}, path: 'URL/x'}]"}, want: fetched},
		"plugins that are built first":            {kustomization: "transformers: [t]", more: repository{"app/t/kustomization.yaml": ""}, want: "t is a folder, whose output cannot be inspected before it runs"},
		"a plugin that is missing":                {kustomization: "transformers: [t.yaml]", want: "transformers: "},
		"plugins in git":                          {kustomization: "transformers: ['https://127.0.0.1/a/b']", want: fetched},
		"a plugin of the host":                    {kustomization: "transformers: [/repository/app/x.yaml]", want: "it is outside of the repository"},
		"a broken file in place of git":           {kustomization: "resources: ['https:/x.yaml']", more: repository{"app/https:/x.yaml": "{"}, want: fetched},
		"a base of itself":                        {kustomization: "resources: [../app]", want: "cycle detected"},
		"a cycle of bases":                        {kustomization: "resources: [../b]", more: repository{"b/kustomization.yaml": "resources: [../app]"}, want: "cycle detected"},
		"exponentially many bases":                {kustomization: "resources: [../l0]", more: exponentialOverlays(12), want: "the build has more than 300 kustomizations"},
		"an alias bomb in a resource":             {kustomization: "resources: [bomb.yaml]", more: repository{"app/bomb.yaml": configMap("a") + bomb(9)}, want: "app/bomb.yaml: its YAML aliases expand to more than 200000 values"},
		"an alias bomb in a patch":                {kustomization: "resources: [x.yaml]\npatches:\n- patch: |\n    " + strings.ReplaceAll(configMap("x")+bomb(9), "\n", "\n    "), want: "its YAML aliases expand to more than 200000 values"},
		"an alias bomb in a plugin":               {kustomization: "generators: [g.yaml]", more: repository{"app/g.yaml": fmt.Sprintf(plugin, "ConfigMapGenerator", bomb(9))}, want: "its YAML aliases expand to more than 200000 values"},
		"an alias bomb after invalid YAML":        {kustomization: "resources: [bomb.yaml]", more: repository{"app/bomb.yaml": configMap("a") + "...\nb: [\n---\n" + configMap("a") + bomb(9)}, want: "its YAML aliases expand to more than 200000 values"},
		"an alias of itself":                      {kustomization: "resources: [bomb.yaml]", more: repository{"app/bomb.yaml": configMap("a") + "x: &x [*x]\n"}, want: "app/bomb.yaml: "},
		"a panic in kustomize":                    {kustomization: "resources: [x.yaml]\ncrds: [empty.json]", more: repository{"app/empty.json": ""}, want: "kustomize: panic: "},
		"an unknown field":                        {kustomization: "resourcess: [x.yaml]", want: `kustomize: invalid Kustomization: json: unknown field "resourcess"`},
		"a resource that is missing":              {kustomization: "resources: [missing.yaml]", want: "app/missing.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			files := base.with(tt.more)
			files["app/x.yaml"] = configMap("x")
			files["app/kustomization.yaml"] = tt.kustomization
			for name, content := range files {
				files[name] = strings.ReplaceAll(strings.ReplaceAll(content, "HTTP:URL", strings.ToUpper(o.url)), "URL", o.url)
			}
			_, err := folder.Build(t.Context(), os.DirFS(files.onDisk(t)), "app", folder.Options{})
			want := strings.ReplaceAll(tt.want, "URL", o.url)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the error is\n%v\nand lacks\n%s", err, want)
			}
		})
	}
	o.checkUntouched(t)
}

// exponentialOverlays returns n levels of two overlays each, so that the one object at the bottom is built 2^n times.
func exponentialOverlays(n int) repository {
	levels := repository{fmt.Sprintf("l%d/kustomization.yaml", n): "resources: [x.yaml]", fmt.Sprintf("l%d/x.yaml", n): configMap("x")}
	for i := range n {
		levels[fmt.Sprintf("l%d/kustomization.yaml", i)] = "resources: [a, b]"
		for _, half := range []string{"a", "b"} {
			levels[fmt.Sprintf("l%d/%s/kustomization.yaml", i, half)] = fmt.Sprintf("namePrefix: %s-\nresources: [../../l%d]", half, i+1)
		}
	}
	return levels
}

// bomb returns YAML whose aliases expand to 10^n values.
func bomb(n int) string {
	text := "x0: &x0 1\n"
	for i := range n {
		text += fmt.Sprintf("x%d: &x%d [%s]\n", i+1, i+1, strings.TrimSuffix(strings.Repeat(fmt.Sprintf("*x%d,", i), 10), ","))
	}
	return text
}

// FuzzKustomization checks that no kustomization escapes its repository or makes a build panic.
func FuzzKustomization(f *testing.F) {
	o := newEscapeDetector(f)
	for _, seed := range []string{
		"resources: [x.yaml, ../base]", "resources: ['%s/x.yaml']", "generators: ['%s/x.yaml']", "components: [../base]", "configMapGenerator: [{name: a, files: ['k=%s/x']}]",
		"transformers:\n- |-\n  apiVersion: builtin\n  kind: PatchTransformer\n  metadata: {name: a}\n  path: %s/x\n", "openapi: {path: '%s/x'}", "patches: [{path: '%s/x'}]",
		"helmCharts: [{name: a, repo: '%s'}]", "crds: [x.yaml]\nconfigurations: [x.yaml]", "resources: [\"git@127.0.0.1:a/b\"]", "x: &x [*x]", "replacements: [{path: x.yaml}]",
	} {
		f.Add(strings.ReplaceAll(seed, "%s", o.url), configMap("x"))
	}
	f.Fuzz(func(t *testing.T, kustomization, file string) {
		files := fstest.MapFS{}
		for name, content := range base {
			files[name] = &fstest.MapFile{Data: []byte(content)}
		}
		files["app/kustomization.yaml"] = &fstest.MapFile{Data: []byte(kustomization)}
		files["app/x.yaml"] = &fstest.MapFile{Data: []byte(file)}

		result, err := folder.Build(t.Context(), files, "app", folder.Options{})
		if err == nil && len(result.Objects) == 0 {
			t.Error("an empty render returned no error")
		}
		o.checkUntouched(t)
	})
}

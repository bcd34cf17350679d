package importer_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.com/fairlead/cmd/addonimport"
)

var fileHeader = regexp.MustCompile(`(?m)^-- (\S+) --\n`)

// repo is a checkout that is the test's working directory.
type repo struct{ *testing.T }

// checkOut unpacks an archive into a working copy.
func checkOut(t *testing.T, archive string) repo {
	t.Chdir(t.TempDir())
	r := repo{t}
	r.write(".git/HEAD", "ref: refs/heads/main")
	contents := fileHeader.Split(archive, -1)[1:]
	for i, header := range fileHeader.FindAllStringSubmatch(archive, -1) {
		r.write(header[1], contents[i])
	}
	return r
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (r repo) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r repo) write(name, text string) {
	r.must(os.MkdirAll(filepath.Dir(name), 0o700))
	r.must(os.WriteFile(name, []byte(text), 0o600))
}

func (r repo) try(args ...string) (string, error) {
	var out strings.Builder
	cmd := addonimport.Command()
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetArgs(append(args, "--out", "out"))
	cmd.SetOut(&out)
	err := cmd.ExecuteContext(r.Context())
	dir, _ := os.Getwd()
	return strings.ReplaceAll(out.String(), dir, "CHECKOUT"), err
}

// imports runs an import that must succeed, and returns its report followed by the definitions that it wrote.
func (r repo) imports(args ...string) string {
	r.Helper()
	out, err := r.try(args...)
	r.must(err)
	return out + r.definitions()
}

// definitions returns the files that an import wrote.
func (r repo) definitions() (out string) {
	r.Helper()
	r.must(filepath.WalkDir("out", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			out += fmt.Sprintf("-- %s --\n%s", name, read(r.T, name))
		}
		return err
	}))
	return out
}

const plainApp = `
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec: {destination: {namespace: web}, source: {repoURL: "https://charts.example", chart: web, targetRevision: 1.0.0}}
`

func TestLayoutsAndRefusals(t *testing.T) {
	flux := read(t, "testdata/flux.txt")
	overlay := func(name string) string {
		return archived(name+"/kustomization.yaml", "resources: [../base]\npatches: [{target: {kind: Application}, "+
			"patch: '- {op: replace, path: /spec/destination/namespace, value: "+name+"}'}]")
	}
	kustomization := func(spec string) string {
		return archived("ks.yaml", "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: app, namespace: flux-system}\n"+
			"spec: {path: ./app, prune: true, sourceRef: {kind: GitRepository, name: flux-system}, "+spec+"}")
	}
	runCases(t, map[string]importCase{
		"a folder gets the settings of its parents": {
			archive: flux, args: "-f apps/db",
			has: []string{"1 ready, 0 blocked", "prune: true"}, lacks: []string{"out/web"},
		},
		"a name selects an app and its children": {
			archive: flux, args: "-f . flux-system/web",
			has: []string{"1 ready", "its dependency Kustomization flux-system/db is not imported"}, lacks: []string{"dependsOn"},
		},
		"an abandoned app is imported on request": {archive: flux, args: "-f apps/retired/ks.yaml", has: []string{"-- out/retired.yaml --"}},
		"overlays are separate clusters": {
			archive: archived("base/web.yaml", plainApp) + archived("base/kustomization.yaml", "resources: [web.yaml]") + overlay("dev") + overlay("prod"),
			has:     []string{"2 ready", "out/dev/web.yaml", "namespace: dev", "out/prod/web.yaml", "namespace: prod"},
		},
		"equal names are qualified": {
			archive: archived("a.yaml", plainApp+"---"+strings.NewReplacer("argocd}", "team}", "namespace: web", "namespace: shop").Replace(plainApp)),
			has:     []string{"name: web-web\n", "name: shop-web\n", "releaseName: web\n"},
		},
		"the argocd-apps chart needs no download": {
			archive: archived("boot/Chart.yaml", "{apiVersion: v2, name: boot, version: 1.0.0, dependencies: [{name: argocd-apps, version: 2.0.0, repository: 'https://charts.example'}]}") +
				archived("boot/values.yaml", "argocd-apps: {applications: {boot: {source: {repoURL: 'https://git.example/a', path: boot}}}}"),
			has: []string{"ready    Application argocd/boot", "$patch: delete"},
		},
		"remote bases are not fetched": {
			archive: kustomization("") + archived("app/kustomization.yaml", "resources: ['https://git.example/a/b?ref=v1']"),
			has:     []string{"ready ", "--allow-remote-hosts=git.example"},
		},
		"a secret variable outside the values": {
			archive: kustomization("postBuild: {substituteFrom: [{kind: Secret, name: s}]}") + archived("app/web.yaml", strings.Replace(plainApp, "1.0.0", `"${PIN}"`, 1)),
			has:     []string{"blocked  Application argocd/web", "${PIN}", "no app could be imported"},
		},
		"a malformed file": {
			archive: archived("a.yaml", plainApp) + archived("b.yaml", plainApp+"  oops: ["),
			has:     []string{"1 ready, 1 blocked", "blocked  File b.yaml"},
		},
		"another definition is in the way": {
			archive: archived("a.yaml", plainApp) + archived("out/mine.yml", "{name: web, namespace: a, git: {path: a}}"),
			has:     []string{"out/mine.yml already exists"},
		},
		"an edited definition is retained": {
			archive: archived("a.yaml", plainApp) + archived("out/web.yaml", "# Imported from Application argocd/web.\n{name: web, namespace: edited, git: {path: a}}"),
			has:     []string{"is not overwritten", "namespace: edited"},
		},
		"no apps":         {archive: archived("README", ""), has: []string{"found no Argo CD Application"}},
		"an unknown name": {archive: archived("a.yaml", plainApp), args: "-f . shop", has: []string{"no app is named shop"}},
	})
}

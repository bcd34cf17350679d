//go:build verify

package importer_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func (r repo) run(program string, args ...string) string {
	r.Helper()
	var errs strings.Builder
	cmd := exec.CommandContext(r.Context(), program, args...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + r.TempDir(), "KUBECONFIG=/dev/null"}, &errs
	out, err := cmd.Output()
	if err != nil {
		r.Fatalf("%s %v: %v\n%s", program, args, err, &errs)
	}
	return string(out)
}

// expectRender checks that the definition in file renders the objects in the YAML text, ignoring Flux's
// ownership labels.
func (r repo) expectRender(file, text string) {
	r.Helper()
	d, err := definition.Parse(file, []byte(read(r.T, file)))
	r.must(err)
	got, err := (&source.Offline{}).Render(r.Context(), d.Addon(), os.DirFS("."))
	r.must(err)
	want, err := manifest.Parse("expected", []byte(text))
	r.must(err)
	byName := func(objects []manifest.Object) map[string]map[string]any {
		all := map[string]map[string]any{}
		for _, o := range objects {
			labels := o.GetLabels()
			delete(labels, "kustomize.toolkit.fluxcd.io/name")
			delete(labels, "kustomize.toolkit.fluxcd.io/namespace")
			if len(labels) == 0 {
				labels = nil
			}
			o.SetLabels(labels)
			all[o.GetKind()+"/"+o.GetName()] = o.Object
		}
		return all
	}
	if diff := cmp.Diff(byName(want), byName(got.Set.Objects)); diff != "" || len(want) == 0 {
		r.Errorf("%s (-want +got):\n%s", file, diff)
	}
}

// golden imports testdata/NAME.txt and compares the result with testdata/NAME.golden.
func golden(t *testing.T, name string) repo {
	file, err := filepath.Abs("testdata/" + name + ".golden")
	r := checkOut(t, read(t, "testdata/"+name+".txt"))
	r.must(err)
	got := r.imports("-f", ".")
	if *update {
		r.write(file, got)
	}
	if diff := cmp.Diff(read(t, file), got); diff != "" {
		t.Errorf("import (-want +got):\n%s", diff)
	}
	if again := r.imports("-f", "."); again != got {
		t.Errorf("a second import differs:\n%s", cmp.Diff(got, again))
	}
	return r
}

func TestFluxAppsRenderAsFluxBuildsThem(t *testing.T) {
	flux := localtest.Program(t, "flux")
	r := golden(t, "flux")
	r.write("db.yaml", strings.NewReplacer("{name: db}", "{name: db, namespace: flux-system}").Replace(read(t, "apps/db/ks.yaml")))
	r.expectRender("out/db.yaml", r.run(flux, "build", "kustomization", "db", "--dry-run", "--path=apps/db/app", "--kustomization-file=db.yaml"))
	r.expectRender("out/second.yaml", `{apiVersion: v1, kind: Pod, metadata: {name: second, namespace: flux-system, labels: {team: tools}},
 spec: {containers: [{name: app, image: "app:v2"}]}}`)
}

func TestArgoAppsRenderAsHelmAndKustomizeDo(t *testing.T) {
	helm, kustomize := localtest.Program(t, "helm"), localtest.Program(t, "kustomize")
	r := golden(t, "argo")
	r.write("inline.yaml", "{b: inline, c: inline}")
	r.expectRender("out/example-web.yaml", r.run(helm, "template", "example.web", "charts/web", "-n", "web",
		"-f", "env/web.yaml", "-f", "inline.yaml", "--set", `c=example.web\,2`, "--set-string", "d=1"))

	// Argo CD edits the kustomization with these commands.
	r.must(os.CopyFS("edited", os.DirFS("api")))
	r.must(os.Chdir("edited"))
	for _, edit := range []string{"set nameprefix prod-", "set image api=registry.example:5000/api:v2", "set replicas api=4", "add label env:prod"} {
		r.run(kustomize, strings.Fields("edit "+edit)...)
	}
	r.must(os.Chdir(".."))
	r.expectRender("out/api.yaml", r.run(kustomize, "build", "edited"))
}

func TestRootVariablesReachTheAppsBesideIt(t *testing.T) {
	flux := localtest.Program(t, "flux")
	r := checkOut(t, archived("prod/kustomization.yaml", "resources: [apps.yaml, root.yaml]")+
		archived("prod/root.yaml", kustomizationText("flux-system", "./prod", "postBuild: {substitute: {STAGE: prod}}"))+
		archived("prod/apps.yaml", kustomizationText("shop", "./shop/${STAGE}", "postBuild: {substitute: {STAGE: '${STAGE}'}}"))+
		archived("shop/prod/cm.yaml", configMapText("database: 'db-${STAGE}'")))
	if got := r.imports("-f", "."); strings.Contains(got, incomplete) {
		t.Errorf("the report is incomplete:\n%s", got)
	}
	r.write("built.yaml", r.run(flux, "build", "kustomization", "flux-system", "--dry-run", "--path=prod", "--kustomization-file=prod/root.yaml"))
	r.expectRender("out/shop.yaml", r.run(flux, "build", "kustomization", "shop", "--dry-run", "--path=shop/prod", "--kustomization-file=built.yaml"))
}

func TestARootSubstitutesItsOwnVariables(t *testing.T) {
	flux := localtest.Program(t, "flux")
	repository := func(variables string) repo {
		return checkOut(t, archived("prod/kustomization.yaml", "resources: [root.yaml, settings.yaml]")+
			archived("prod/root.yaml", kustomizationText("flux-system", "./prod", "postBuild: {substitute: {"+variables+"}}"))+
			archived("prod/settings.yaml", configMapText("cluster: '${NAME}', host: '${HOST}'")))
	}
	r := repository("STAGE: prod, NAME: '${STAGE}-east', HOST: '${NAME}.example'")
	r.imports("-f", ".")
	// Each reconcile resolves one more level.
	root := "prod/root.yaml"
	var built string
	for range 3 {
		built = r.run(flux, "build", "kustomization", "flux-system", "--dry-run", "--path=prod", "--kustomization-file="+root)
		root = "built.yaml"
		r.write(root, built)
	}
	r.expectRender("out/flux-system.yaml", built[strings.Index(built, "apiVersion: v1\n"):]) // Flux prints the ConfigMap last

	if out, _ := repository("NAME: '${NAME}-east', HOST: a").try("-f", "."); !strings.Contains(out, "its variables refer to themselves") {
		t.Errorf("the report of a variable that never settles:\n%s", out)
	}
}

//go:build verify

package source_test

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/manifest"
)

// runTool runs a program in the repository and parses the objects that it prints.
func (r *repo) runTool(program string, args ...string) []manifest.Object {
	r.t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(r.t.Context(), localtest.Program(r.t, program), args...)
	cmd.Dir, cmd.Stderr = r.dir, &stderr
	cmd.Env = []string{"HOME=" + r.t.TempDir(), "PATH=" + localtest.Dir(r.t) + ":" + os.Getenv("PATH"), "KUBECONFIG=/dev/null"}
	out, err := cmd.Output()
	objects, parseErr := manifest.Parse(program, out)
	if err = errors.Join(err, parseErr); err != nil || len(objects) == 0 {
		r.t.Fatalf("%s %v: %v\n%s", program, args, err, &stderr)
	}
	return objects
}

func TestFoldersMatchFluxBuild(t *testing.T) {
	const shared = `components: [../parts/volume], namePrefix: x-, images: [{name: nginx, newTag: "2"}], commonMetadata: {labels: {team: a}, annotations: {note: b}},
  patches: [{target: {kind: Deployment}, patch: '- {op: add, path: /spec/replicas, value: "${COUNT}"}'}, {target: {kind: Absent}, patch: "- {op: remove, path: /a}"}]`
	const variables = `{APP: shop, COUNT: "3", LINES: "a\nb", FLAG: "true"}`
	for name, files := range map[string]map[string]string{
		"a kustomization": {
			"app/kustomization.yaml": "namespace: own\nnamePrefix: own-\nresources: [web.yaml, ../above.yaml, script.yaml]\nimages: [{name: nginx, newName: mirror/nginx, newTag: '0'}]\n" +
				"configMapGenerator: [{name: settings, files: [../above.txt]}]\n",
			"above.txt":       "name=${APP}\n",
			"above.yaml":      configMapText("above", `{a: "${APP^^}-${LINES}", b: "$${APP} $APP x${UNSET}", c: "${APP:0:2}"}`) + `immutable: "${FLAG}"`,
			"app/script.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: script, annotations: {kustomize.toolkit.fluxcd.io/substitute: disabled}}, data: {a: '${APP}'}}",
		},
		"a generated kustomization": {
			"app/deep/er/a.yml": configMapText("deep", "{a: '${APP}'}"), "app/skipped.json": "{}", "app/.sops.yaml": "creation_rules: []",
			"app/.sourceignore": "notes.yaml\n", "app/deep/notes.yaml": "a: b",
			"app/base/kustomization.yaml": "resources: [a.yaml]\nnameSuffix: -base", "app/base/a.yaml": configMapText("a", "{}"), "app/base/unlisted.yaml": configMapText("unlisted", "{}"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepo(t)
			files["app/web.yaml"] = deployment
			files["parts/volume/kustomization.yaml"] = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources: [claim.yaml]\n"
			files["parts/volume/claim.yaml"] = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: '${APP}'}, spec: {resources: {requests: {storage: '${SIZE:=5Gi}'}}}}"
			files["ks.yaml"] = "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: shop, namespace: flux-system}\n" +
				"spec: {path: ./app, targetNamespace: trade, postBuild: {substitute: " + variables + "}, " + shared + "}\n"
			r.commit(files)
			got := r.offline(newOffline(t), "git: {path: app}\nsubstitute: {values: "+variables+"}\nkustomize: {namespace: trade, "+shared+"}\n")
			for i, o := range got.Set.Objects {
				got.Set.Objects[i] = o.WithMetadata(map[string]string{"kustomize.toolkit.fluxcd.io/name": "shop", "kustomize.toolkit.fluxcd.io/namespace": "flux-system"}, nil)
			}
			sameObjects(t, r.runTool("flux", "build", "kustomization", "shop", "--dry-run", "--path=app", "--kustomization-file=ks.yaml", "--ignore-paths=.sops.yaml"), got.Set.Objects)
		})
	}
}

func TestHelmChartsAndRemoteResourcesMatchKustomizeBuild(t *testing.T) {
	site, base, r := newSite(t), newRepo(t), newRepo(t)
	site.serveFiles(t, "1.2.0", map[string]string{"templates/a.yaml": echoValues, "values.yaml": "a: default\n"})
	site.files["/release/remote.yaml"] = []byte(configMapText("remote", "{a: b}"))
	site.files["/patch.yaml"] = []byte(configMapText("remote", "{a: patched}"))
	base.commit(map[string]string{"deploy/app/kustomization.yaml": "resources: [../base]", "deploy/base/kustomization.yaml": "resources: [web.yaml]", "deploy/base/web.yaml": deployment})
	base.git("tag", "v1")
	base.commit(map[string]string{"deploy/base/web.yaml": configMapText("later", "{}")})
	r.commit(map[string]string{
		"app/kustomization.yaml": "namespace: outer\nresources: [../inner, " + site.URL + "/release/remote.yaml, '" + base.serve() + "//deploy/app?ref=v1']\n" +
			"patches: [{path: " + site.URL + "/patch.yaml}]\nconfigMapGenerator: [{name: file, files: [" + site.URL + "/patch.yaml]}]\n" +
			"helmCharts: [{name: shop, repo: '" + site.URL + "', version: 1.2.0, releaseName: pulled, namespace: own, valuesInline: {a: inline, big: 2000000}}]\n",
		"inner/kustomization.yaml": `helmGlobals: {chartHome: ../charts}
nameSuffix: -inner
helmCharts:
- {name: mine, includeCRDs: true, valuesFile: a.yaml, additionalValuesFiles: [b.yaml], valuesInline: {m: {x: inline}, gone: null}}
- {name: mine, releaseName: merged, skipTests: true, valuesMerge: merge, valuesInline: {kept: inline, new: 1}}
- {name: mine, releaseName: replaced, skipHooks: true, valuesMerge: replace, valuesFile: a.yaml, valuesInline: {new: 1}}
`,
		"inner/a.yaml": "m: {x: file, z: file}\ngone: file\n", "inner/b.yaml": "m: {z: additional}\n",
		"charts/mine/Chart.yaml": chartYAML, "charts/mine/values.yaml": "kept: default\n", "charts/mine/templates/a.yaml": echoValues,
		"charts/mine/crds/a.yaml":          "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: as.a.test}}",
		"charts/mine/templates/hooks.yaml": "{{ range list \"test\" \"pre-install\" }}\n---\napiVersion: v1\nkind: Pod\nmetadata:\n  name: {{ $.Release.Name }}-{{ . }}\n  annotations: {helm.sh/hook: {{ . }}}\n{{ end }}",
	})
	got := r.offline(newOffline(t), "git: {path: app}\n")
	sameObjects(t, r.runTool("kustomize", "build", "--enable-helm", "--load-restrictor=LoadRestrictionsNone", "app"), got.Set.Objects)
}

func TestValuesMatchHelmTemplate(t *testing.T) {
	r := newRepo(t)
	r.commit(map[string]string{
		"chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": echoValues, "chart/values.yaml": "a: default\ngone: default\nlist: [{x: 1}]\n",
		"chart/prod.yaml": "a: prod\nb: prod\nhosts: [one, two]\n", "env/eu.yaml": "b: eu\nc: eu\ngone: null\n", "inline.yaml": "c: inline\nd: inline\n",
		"extra/a.yaml": configMapText("extra", "{a: b}"),
	})
	if err := os.Symlink("../gone.md", filepath.Join(r.dir, "extra/README.md")); err != nil {
		t.Fatal(err)
	}
	want := r.runTool("helm", "template", "shop", "chart", "-n", "trade", "-f", "chart/prod.yaml", "-f", "env/eu.yaml", "-f", "inline.yaml",
		"--set", `d=1,hosts[1]=three,text=a\,b,items={a,b},dotted\.key=true`, "--set-string", "tag=1")
	if err := os.Symlink("../gone.md", filepath.Join(r.dir, "chart/README.md")); err != nil {
		t.Fatal(err)
	}
	got := r.offline(newOffline(t), `git: {path: chart, manifests: extra}
valuesFiles: ["chart:prod.yaml", env/eu.yaml, env/absent.yaml]
ignoreMissingValuesFiles: true
values: {c: inline, d: inline}
parameters: [{name: d, value: "1"}, {name: "hosts[1]", value: three}, {name: text, value: "a,b"}, {name: items, value: "{a,b}"},
  {name: 'dotted\.key', value: "true"}, {name: tag, value: "1", forceString: true}]
`)
	extra, _ := manifest.Parse("", []byte(configMapText("extra", "{a: b}")))
	sameObjects(t, append(want, extra...), got.Set.Objects)
}

func TestArgoKustomizeOptionsMatchKustomizeBuild(t *testing.T) {
	r := newRepo(t)
	r.commit(map[string]string{
		"web.yaml": deployment, "app/kustomization.yaml": "resources: [../web.yaml]\nreplicas: [{name: web, count: 1}]\ncommonLabels: {a: old, b: kept}\n",
		"want/kustomization.yaml": "resources: [../web.yaml]\nreplicas: [{name: web, count: 0}]\nnameSuffix: -z\ncommonLabels: {a: new, b: kept}\ncommonAnnotations: {c: d}\n" +
			"labels: [{pairs: {e: f}, includeTemplates: true}]\nimages: [{name: nginx, newName: mirror/nginx, digest: 'sha256:0'}]\n",
	})
	got := r.offline(newOffline(t), "git: {path: app}\nimages: [{name: nginx, newName: mirror/nginx, digest: 'sha256:0'}]\n"+
		"kustomize: {nameSuffix: -z, replicas: [{name: web, count: 0}], commonLabels: {a: new}, commonAnnotations: {c: d}, labels: {e: f}}\n")
	sameObjects(t, r.runTool("kustomize", "build", "--load-restrictor=LoadRestrictionsNone", "want"), got.Set.Objects)
}

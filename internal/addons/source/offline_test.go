package source_test

import (
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

const (
	deployment = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: old}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "nginx:1", envFrom: [{configMapRef: {name: settings}}]}]}
`
	chartYAML = "apiVersion: v2\nname: mine\nversion: 1.0.0\n"
	// echoValues is a template that prints its release and values.
	echoValues = `apiVersion: v1
kind: ConfigMap
metadata: {name: "{{ .Release.Name }}"}
data: {namespace: "{{ .Release.Namespace }}", version: "{{ .Chart.Version }}", values: {{ toJson .Values | quote }}}
`
)

func configMapText(name, data string) string {
	return "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\ndata: " + data + "\n"
}

// parseAddon returns the add-on "shop" in the namespace "trade", with the rest of its definition given in text.
func parseAddon(t *testing.T, text string) *addons.Addon {
	t.Helper()
	d, err := definition.Parse("shop.yaml", []byte("name: shop\nnamespace: trade\n"+text))
	if err != nil {
		t.Fatal(err)
	}
	return d.Addon()
}

func newOffline(t *testing.T) *source.Offline {
	return &source.Offline{Charts: &charts.Fetcher{Dir: t.TempDir()}, Git: &git.Reader{Dir: t.TempDir()}, RemoteHosts: []string{"127.0.0.1"}}
}

// serve serves the repository over HTTP on loopback, and returns its URL.
func (r *repo) serve() string {
	server := httptest.NewServer(&cgi.Handler{
		Path: filepath.Join(r.git("--exec-path"), "git-http-backend"), Env: []string{"GIT_PROJECT_ROOT=" + r.dir, "GIT_HTTP_EXPORT_ALL=1"},
	})
	r.t.Cleanup(server.Close)
	return server.URL + "/.git"
}

func (r *repo) offline(o *source.Offline, text string) source.Output {
	r.t.Helper()
	out, err := o.Render(r.t.Context(), parseAddon(r.t, text), os.DirFS(r.dir))
	if err != nil {
		r.t.Fatal(err)
	}
	return out
}

func sameObjects(t *testing.T, want, got []manifest.Object) {
	t.Helper()
	byID := func(objects []manifest.Object) map[string]map[string]any {
		all := map[string]map[string]any{}
		for _, o := range objects {
			all[o.ID().String()] = o.Object
		}
		return all
	}
	if diff := cmp.Diff(byID(want), byID(got)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDirectorySelectsFiles(t *testing.T) {
	r := newRepo(t)
	r.commit(map[string]string{
		"app/a.yaml": configMapText("a", "{}"), "app/b.json": `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "b"}}`,
		"app/sub/c.yml": configMapText("c", "{}"), "app/sub/test/d.yaml": configMapText("d", "{}"), "app/sub/config.json": `{"a": 1}`,
		"app/skipped.yaml": "# +argocd:skip-file-rendering\n{{ x }}", "app/.argocd-source.yaml": "kustomize: {}",
	})
	for options, want := range map[string]string{
		"{}": "a b", "{recurse: true}": "a b c d", "{recurse: true, exclude: ['*/test/*', b.json]}": "a c", "{recurse: true, include: ['{*.yml,b.*}']}": "b c",
	} {
		var names []string
		for _, o := range r.offline(newOffline(t), "git: {path: app}\ndirectory: "+options).Set.Objects {
			names = append(names, o.GetName())
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s selects %q, want %q", options, got, want)
		}
	}
}

func TestUnsupportedInputErrorMessages(t *testing.T) {
	r, base, other := newRepo(t), newRepo(t), newSite(t)
	other.files["/a.yaml"] = []byte(configMapText("a", "{}"))
	redirect := httptest.NewServer(http.RedirectHandler(other.URL+"/a.yaml", http.StatusFound))
	t.Cleanup(redirect.Close)
	base.commit(map[string]string{"up/kustomization.yaml": "resources: [../../../repository/plain/a.yaml]", "absolute/kustomization.yaml": "resources: [/repository/plain/a.yaml]"})
	served := base.serve()
	r.commit(map[string]string{
		"plain/a.yaml": configMapText("a", "{a: '${A}'}"), "jsonnet/a.jsonnet": "{}", "chart/Chart.yaml": chartYAML,
		"url/kustomization.yaml": "resources: [" + other.URL + "/a.yaml]", "redirect/kustomization.yaml": "resources: [" + redirect.URL + "/a.yaml]",
		"up/kustomization.yaml": "resources: ['" + served + "//up']", "absolute/kustomization.yaml": "resources: ['" + served + "//absolute']",
		"local/kustomization.yaml": "resources: ['file://" + base.dir + "//up']",
	})
	o := newOffline(t)
	o.RemoteHosts = []string{strings.TrimPrefix(redirect.URL, "http://"), strings.Split(served, "/")[2]}
	for text, want := range map[string]string{
		"git: {path: jsonnet}":                                           "Jsonnet are not supported",
		"git: {path: jsonnet}\ndirectory: {}":                            "jsonnet/a.jsonnet: files in Jsonnet are not supported",
		"git: {path: url}":                                               "add 127.0.0.1 to --allow-remote-hosts",
		"git: {path: redirect}":                                          other.URL + "/a.yaml is not fetched because its host is not allowed",
		"git: {path: up}":                                                "outside of the repository",
		"git: {path: absolute}":                                          "outside of the repository",
		"git: {path: local}":                                             "must be an HTTP, HTTPS or SSH URL",
		"git: {path: plain}\nomit: [{kind: ConfigMap}]":                  "no objects after spec.omit",
		"git: {path: plain}\ndirectory: {include: ['[']}":                "invalid pattern",
		"git: {path: plain}\nsubstitute: {strict: true, values: {B: b}}": `variable not set (strict mode): "A"`,
		"git: {path: plain, manifests: url}":                             "requires a Helm chart",
		"git: {path: chart}\nvaluesFiles: [prod.yaml]":                   "prod.yaml does not exist",
	} {
		if _, err := o.Render(t.Context(), parseAddon(t, text), os.DirFS(r.dir)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

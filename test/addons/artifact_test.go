//go:build verify

package addons_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/charts/registrytest"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// artifacts is a repository in a registry on loopback, to which flux pushes.
type artifacts struct {
	env

	registry *registrytest.Registry
	pushes   int
}

func (e env) serveArtifacts() *artifacts {
	e.home = e.TempDir()

	return &artifacts{env: e, registry: registrytest.Serve(e)}
}

// write returns a new folder with the files.
func (a *artifacts) write(files map[string]string) string {
	dir := a.TempDir()

	for name, text := range files {
		a.must(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o750))
		a.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	return dir
}

func (a *artifacts) flux(args ...string) []byte {
	a.Helper()

	cmd := a.command(localtest.Program(a, "flux"), args...)
	cmd.Stderr = a.Output()
	out, err := cmd.Output()
	a.must(err)

	return out
}

// push publishes files, and returns the artifact's revision. Each push has another digest, even with the same files.
func (a *artifacts) push(tag string, files map[string]string) string {
	a.Helper()
	a.pushes++

	var pushed struct{ Digest string }

	out := a.flux("push", "artifact", a.registry.Repo+":"+tag, "--path", a.write(files), "--source=test", fmt.Sprint("--revision=", a.pushes), "--output=json")
	a.must(json.Unmarshal(out, &pushed))

	return tag + "@" + pushed.Digest
}

// overlaid returns a kustomization in the folder live, whose ConfigMap app has the value v.
func overlaid(v string) map[string]string {
	return map[string]string{
		"base/kustomization.yaml": "resources: [app.yaml]\nconfigMapGenerator: [{name: generated, literals: [v=" + v + "]}]\n",
		"base/app.yaml":           "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {v: " + v + ", domain: 'shop.${domain}'}}\n",
		"live/kustomization.yaml": "resources: [../base]\ncommonAnnotations: {team: shop}\n",
	}
}

// matchesFlux compares the add-on's live objects with those that flux builds from the files.
func (a *artifacts) matchesFlux(files map[string]string) {
	a.Helper()

	definition := a.write(map[string]string{"app.yaml": fmt.Sprintf(`apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: app, namespace: flux-system}
spec: {path: ./live, targetNamespace: %s, sourceRef: {kind: OCIRepository, name: app}, postBuild: {substitute: {domain: example}}}
`, a.name)})
	built := a.flux("build", "kustomization", "app", "--dry-run", "--path", filepath.Join(a.write(files), "live"), "--kustomization-file", filepath.Join(definition, "app.yaml"))

	objects, err := manifest.Parse("flux build", built)
	a.must(err)

	want := snapshot{}
	for _, o := range objects {
		o.SetLabels(nil) // Flux adds only the labels that name the owner
		want.add(o.GetKind()+" "+o.GetName()+" ", o.Object)
	}

	live := a.snapshot(func(o client.Object) bool { return o.GetLabels()[addons.LabelAddon] == a.name })
	maps.DeleteFunc(live, func(field, _ string) bool { return strings.HasSuffix(field, " .metadata.uid") })
	a.equal("objects", want, live)
}

func deploysArtifacts(o operator) {
	published := o.serveArtifacts()
	first := published.push("6.0.0", overlaid("a"))

	spec := addons.AddonSpec{Substitute: &addons.Substitute{Values: map[string]string{"domain": "example"}}}
	spec.Source.OCI = &addons.OCISource{Repo: published.registry.Repo, Semver: "6.x", Path: "./live"}
	o.wantEqual("the installed revision", o.install(spec).Revision, first)
	published.matchesFlux(overlaid("a"))

	o.refresh(addons.PhaseSynced)
	o.wantEqual("downloads after a poll", fmt.Sprint(published.registry.Downloads.Load()), "1")

	second := published.push("6.1.0", overlaid("b"))
	published.push("7.0.0", overlaid("c"))
	s := o.refresh(addons.PhaseSynced)
	o.wantEqual("the upgraded revision", s.Revision, second)
	o.wantEqual("the resolved artifact", s.Resolved.Version+"@"+s.Resolved.Digest+s.Resolved.Commit, second)
	published.matchesFlux(overlaid("b"))

	out, err := o.try("outdated")
	o.must(err)
	o.contains(strings.Join(strings.Fields(out), " "), o.name+" app 6.1.0 6.x 6.1.0 7.0.0")

	definition := published.write(map[string]string{"app.yaml": "{name: app, namespace: shop, oci: {repo: '" + published.registry.Repo + "', tag: 7.0.0, path: live}}"})
	out, err = o.try("render", "-f", filepath.Join(definition, "app.yaml"))
	o.contains(fmt.Sprint(out, err), "v: c", "<nil>")

	published.registry.Untag(o, "6.1.0")
	o.contains(o.refresh(addons.PhaseOutOfSync).Plan.Risk, "the range 6.x now resolves to 6.0.0, which downgrades 6.1.0")

	// The same files in another artifact are not another release.
	republished := published.push("6.1.0", overlaid("b"))
	s = o.refresh(addons.PhaseSynced)
	o.wantEqual("after a push of the same files", s.Revision+"; "+releases(s), republished+"; 1 install Succeeded, 2 upgrade Succeeded")

	published.registry.Password.Store(new("s3cret-of-ci"))
	o.contains(o.refresh(addons.PhaseError).Message, "401", "credentialsSecretRef")

	login := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: o.name}, StringData: map[string]string{"username": registrytest.User, "password": "s3cret-of-ci"}}
	o.must(o.client.Create(o.Context(), login))
	o.edit(fmt.Sprintf(`{"spec":{"source":{"oci":{"credentialsSecretRef":{"name":%q}}}}}`, login.Name), addons.PhaseSynced)

	published.registry.Close()
	o.refresh(addons.PhaseError)
	o.cli("rollback", "--to-revision", "1")
	o.await("the outage is reported again", func(s addons.AddonStatus) bool { return s.Rollback != nil && s.Phase == addons.PhaseError })
	published.matchesFlux(overlaid("a"))
	o.contains(o.cli("releases"), first[:len("6.0.0@sha256:")+7]+" ", "rollback to 1")

	o.run("kubectl", "--namespace", o.name, "patch", "configmap", "app", "-p", `{"data":{"v":"drift"}}`)
	eventually.Within(o, "drift is corrected without the registry", timeout, func() bool { return o.app() == "a" })
}

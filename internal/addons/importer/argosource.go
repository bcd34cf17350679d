package importer

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fileutil"
)

type argoSource struct {
	Name           string        `json:"name"`
	RepoURL        string        `json:"repoURL"`
	TargetRevision string        `json:"targetRevision"`
	Path           string        `json:"path"`
	Chart          string        `json:"chart"`
	Ref            string        `json:"ref"`
	Helm           argoHelm      `json:"helm"`
	Kustomize      argoKustomize `json:"kustomize"`
	Directory      argoDirectory `json:"directory"`
	Plugin         *argoPlugin   `json:"plugin"`
}

type argoPlugin struct {
	Name       string            `json:"name"`
	Env        []json.RawMessage `json:"env"`
	Parameters []json.RawMessage `json:"parameters"`
}

type argoDirectory struct {
	Recurse bool                       `json:"recurse"`
	Include string                     `json:"include"`
	Exclude string                     `json:"exclude"`
	Jsonnet map[string]json.RawMessage `json:"jsonnet"`
}

type argoKustomize struct {
	Namespace                 string            `json:"namespace"`
	NamePrefix                string            `json:"namePrefix"`
	NameSuffix                string            `json:"nameSuffix"`
	Images                    []string          `json:"images"`
	Patches                   []addons.Patch    `json:"patches"`
	Components                []string          `json:"components"`
	IgnoreMissingComponents   bool              `json:"ignoreMissingComponents"`
	CommonLabels              map[string]string `json:"commonLabels"`
	LabelWithoutSelector      bool              `json:"labelWithoutSelector"`
	LabelIncludeTemplates     bool              `json:"labelIncludeTemplates"`
	CommonAnnotations         map[string]string `json:"commonAnnotations"`
	CommonAnnotationsEnvsubst bool              `json:"commonAnnotationsEnvsubst"`
	Replicas                  []struct {
		Name  string             `json:"name"`
		Count intstr.IntOrString `json:"count"`
	} `json:"replicas"`
}

// sourceConverter converts one source of an Application into an add-on.
type sourceConverter struct {
	*importer
	app    *app
	spec   *argoSpec
	source argoSource
	addon  *addon
}

func (c *sourceConverter) convert() {
	s, d := &c.source, c.addon
	if c.mayBePackagedChart() {
		c.repositoryChart()
		c.helm(repository{})
		return
	}
	if s.Path == "" {
		// Argo CD rejects such an Application, so reading the top of the repository would deploy objects that it never did.
		c.app.refuse(`its source %s has no path or chart, which Argo CD rejects; for the top of the repository, set path to "."`, identity(s.RepoURL))
		return
	}

	r := c.setFolder()
	dir := r.at(s.Path)
	d.suffix = cmp.Or(s.Name, path.Base(dir.path))

	c.readOverrides(dir)
	switch c.sourceType(dir) {
	case "Plugin":
		c.plugin(dir)
	case "Helm":
		c.helm(r)
	case "Kustomize":
		c.kustomize()
	case "Directory":
		c.directory()
	default:
		d.mayBeChart, d.Spec.ReleaseName = true, c.app.name
		c.directory()
	}
}

// setFolder sets the add-on's source to a folder in git or in an artifact, and returns what contains that folder.
func (c *sourceConverter) setFolder() repository {
	if isOCI(c.source.RepoURL) {
		c.addon.Spec.Source.OCI = c.argoArtifact()
		return repository{url: c.source.RepoURL, top: location{path: "."}}
	}

	r := c.argoRepository(c.source)
	c.addon.Spec.Source.Git = c.gitSource(c.app, r, c.source.Path)
	c.addon.checkout = r.top.in

	return r
}

// plugin accepts a source whose plugin the user has declared to be plain kustomize.
func (c *sourceConverter) plugin(dir location) {
	switch p := cmp.Or(c.source.Plugin, &argoPlugin{}); { // a plugin that Argo CD discovered is only in the status
	case !slices.Contains(c.KustomizePlugins, p.Name):
		c.app.refuse("config management plugins are not supported; if it only runs kustomize build, pass --%s '%s'", FlagPlugin, p.Name)
	case dir.exists() && !hasKustomization(dir):
		c.app.refuse("its plugin is declared to be kustomize, but %s has no kustomization", dir.path)
	case len(p.Env)+len(p.Parameters) > 0:
		c.app.note("the env and parameters of its plugin are not carried over")
	}
}

// sourceType returns the tool that Argo CD renders the folder with, or "" if that is unknown.
func (c *sourceConverter) sourceType(dir location) string {
	s, set := c.source, func(settings any) bool { return !reflect.ValueOf(settings).IsZero() }
	if len(s.Directory.Jsonnet) == 0 {
		s.Directory.Jsonnet = nil
	}
	for _, rule := range []struct {
		applies bool
		tool    string
	}{
		{s.Plugin != nil, "Plugin"}, {set(s.Helm), "Helm"}, {set(s.Kustomize), "Kustomize"}, {set(s.Directory), "Directory"},
		{hasKustomization(dir), "Kustomize"}, {dir.join(chartFile).exists(), "Helm"}, {dir.in != nil, "Directory"},
	} {
		if rule.applies {
			return rule.tool
		}
	}
	types, _, _ := unstructured.NestedStringSlice(c.app.object.Object, "status", "sourceTypes")
	if i := slices.IndexFunc(c.spec.Sources, func(other argoSource) bool { return reflect.DeepEqual(other, c.source) }); i >= 0 && i < len(types) {
		return types[i]
	}
	return c.app.object.stringAt("status", "sourceType")
}

// readOverrides applies the .argocd-source*.yaml files in dir, which override the settings of the Application.
func (c *sourceConverter) readOverrides(dir location) {
	for _, name := range []string{".argocd-source.yaml", ".argocd-source-" + c.app.name + ".yaml"} {
		file := dir.join(name)
		if !file.exists() {
			continue
		}
		var overrides map[string]any
		text, err := fs.ReadFile(file.in.files, file.path)
		if err == nil {
			err = fileutil.LargeYAML.Unmarshal(text, &overrides)
		}
		if err != nil {
			c.app.refuse("%s: %v", file.path, err)
		}
		o := &unstructured.Unstructured{Object: map[string]any{"kind": kindFile, "metadata": map[string]any{"name": file.path}, "spec": overrides}}
		original := c.source
		c.source = merged(c.app, original, object{Unstructured: o})
		c.source.RepoURL, c.source.Path, c.source.TargetRevision = original.RepoURL, original.Path, original.TargetRevision
		c.app.note("the settings of %s are copied into the definition", name)
	}
}

func (c *sourceConverter) argoRepository(s argoSource) repository {
	r := c.repository(s.RepoURL, s.TargetRevision)
	r.credentials = c.argoCredentials(s.RepoURL)
	return r
}

// argoCredentials returns the Secret that Argo CD uses for a repository: the repository's own Secret, or else the
// credential template with the longest matching URL prefix. Secrets without a password or private key are skipped.
// It returns the zero ref if no Secret matches, or if the importer reads files (-f) instead of a cluster.
func (c *sourceConverter) argoCredentials(url string) ref {
	if c.live == nil {
		return ref{}
	}

	return c.credentialsAmong(c.live.repositories, url)
}

// credentialsAmong is argoCredentials for the given Secrets.
func (c *sourceConverter) credentialsAmong(secrets []object, url string) (best ref) {
	bestRank, ssh := 0, false
	for _, secret := range secrets {
		data := dataOf(secret)
		rank := credentialsRank(secret.GetLabels()[argoSecretType], identity(data["url"]), identity(url))
		if rank > bestRank && data["password"]+data["githubAppPrivateKey"]+data["sshPrivateKey"] != "" {
			best, bestRank, ssh = secret.ref(), rank, data["sshPrivateKey"] != ""
		}
	}
	if ssh {
		c.app.note("in the copy %s of Argo CD's SSH key, rename sshPrivateKey to identity and add known_hosts", credentialsName(best))
	}
	return best
}

// credentialsRank returns the precedence of an Argo CD Secret for the repository at url, or 0 if the Secret does
// not apply. `role` is the Secret's secret-type label. The roles repository-write and repo-write-creds never apply,
// because Argo CD only pushes with them.
func credentialsRank(role, secretURL, url string) int {
	switch {
	case role == "repository" && secretURL == url:
		return len(url) + 1
	case role == "repo-creds" && strings.HasPrefix(url, secretURL):
		return len(secretURL)
	}
	return 0
}

func (c *sourceConverter) directory() {
	s := c.source.Directory
	if len(s.Jsonnet) > 0 {
		c.app.refuse("Jsonnet is not supported")
	}

	if dir := c.addon.folder(); hasKustomization(dir) || dir.join(chartFile).exists() {
		c.app.refuse("it reads %s as plain manifests, but that folder contains a kustomization or a chart", dir.path)
	}
	c.addon.Spec.Directory = &addons.Directory{Recurse: s.Recurse, Include: nonEmpty(s.Include), Exclude: nonEmpty(s.Exclude)}
}

func nonEmpty(text string) []string {
	if text == "" {
		return nil
	}
	return []string{text}
}

func (c *sourceConverter) kustomize() {
	s := c.source.Kustomize
	k := addons.Kustomize{
		Namespace: s.Namespace, NamePrefix: s.NamePrefix, NameSuffix: s.NameSuffix, Patches: s.Patches,
		Components: s.Components, IgnoreMissingComponents: s.IgnoreMissingComponents, CommonAnnotations: s.CommonAnnotations,
	}
	if s.CommonAnnotationsEnvsubst {
		k.CommonAnnotations = c.expandAll(s.CommonAnnotations)
	}
	switch labels := c.expandAll(s.CommonLabels); {
	case labels == nil:
	case !s.LabelWithoutSelector:
		k.CommonLabels = labels
	case s.LabelIncludeTemplates:
		k.Labels = labels
	default:
		k.CommonMetadata = &addons.Metadata{Labels: labels}
	}
	for _, image := range s.Images {
		k.Images = append(k.Images, parseImage(c.expandEnv(image)))
	}
	for _, replica := range s.Replicas {
		k.Replicas = append(k.Replicas, addons.Replica{Name: replica.Name, Count: int64(replica.Count.IntValue())})
	}
	if !reflect.ValueOf(k).IsZero() {
		c.addon.Spec.Kustomize = &k
	}
}

// parseImage reads an argument of kustomize edit set image: [name=]image[:tag][@digest].
func parseImage(text string) (image addons.Image) {
	name, replacement, renames := strings.Cut(text, "=")
	if !renames {
		replacement = name
	}
	replacement, image.Digest, _ = strings.Cut(replacement, "@")
	if i := strings.LastIndex(replacement, ":"); i > strings.LastIndex(replacement, "/") {
		replacement, image.NewTag = replacement[:i], replacement[i+1:]
	}
	if image.Name = replacement; renames {
		image.Name, image.NewName = name, replacement
	}
	return image
}

// expandEnv replaces the variables of Argo CD's build environment. Unknown variables become empty, as they do in
// Argo CD. It marks the app as not importable if the text uses ARGOCD_APP_REVISION* or KUBE_*, because those
// values change over time.
func (c *sourceConverter) expandEnv(text string) string {
	known := map[string]string{
		"$": "$", "ARGOCD_APP_NAME": c.app.name, "ARGOCD_APP_NAMESPACE": c.spec.Destination.Namespace, "ARGOCD_APP_PROJECT_NAME": c.spec.Project,
		"ARGOCD_APP_SOURCE_PATH": c.source.Path, "ARGOCD_APP_SOURCE_REPO_URL": c.source.RepoURL,
		"ARGOCD_APP_SOURCE_TARGET_REVISION": c.source.TargetRevision,
	}
	return os.Expand(text, func(name string) string {
		if strings.HasPrefix(name, "ARGOCD_APP_REVISION") || strings.HasPrefix(name, "KUBE_") {
			c.app.refuse("$%s changes over time and has no equivalent", name)
		}
		return known[name]
	})
}

func (c *sourceConverter) expandAll(m map[string]string) map[string]string {
	if len(m) == 0 {
		return nil
	}
	out := make(map[string]string, len(m))
	for key, value := range m {
		out[key] = c.expandEnv(value)
	}
	return out
}

// merged returns `source` with the spec field of `overrides` applied as a JSON merge patch.
func merged(a *app, source argoSource, overrides object) (out argoSource) {
	var fields map[string]any
	text, _ := json.Marshal(source) // cannot fail: source was decoded from JSON
	_ = json.Unmarshal(text, &fields)
	patch, _ := overrides.Object["spec"].(map[string]any)
	overrides.Object["spec"] = render.Merge(fields, patch)
	a.decode(overrides, &out, harmlessIn(kindApplication)...)
	return out
}

package definition

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/addons/window"
)

const missingSource = "set helm, git or both, or set oci"

var (
	helmRepoForm    = regexp.MustCompile(`^(https?|oci)://[^/]`)
	gitRepoForm     = regexp.MustCompile(`^([A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+|(https?|ssh)://[^/].*|[A-Za-z0-9_.-]+@[A-Za-z0-9_.-]+:.+|file:///.*|/.*)$`)
	credentialsForm = regexp.MustCompile(`^((https?|oci)://[^/]*|ssh://[^/]*:[^/]*)@`)
	parentDirForm   = regexp.MustCompile(`(^|/)[.][.](/|$)`)
	variableForm    = regexp.MustCompile(`^[_A-Za-z][_A-Za-z0-9]*$`)
)

// checkRules validates what the schema cannot express: the CEL rules of the Addon CRD, and a few mistakes that would
// otherwise fail only during a sync.
func (p *problems) checkRules(d *Definition) {
	spec := &d.Spec
	p.source(spec.Source.Helm, spec.Source.Git, spec.Source.OCI)

	if spec.ServiceAccountRef != nil && len(spec.Source.IdentityLogins()) > 0 {
		p.add("serviceAccountRef", "an add-on with serviceAccountRef cannot use the worker's identity: replace provider with a Secret")
	}
	p.releaseName(d)
	p.dependsOn(d.Name, spec.DependsOn)
	for i, file := range spec.ValuesFiles {
		p.repositoryPath(fmt.Sprintf("valuesFiles[%d]", i), strings.TrimPrefix(file, addons.ChartFilePrefix))
	}
	for i, from := range spec.ValuesFrom {
		p.oneRef("valuesFrom", i, from.SecretRef != nil, from.ConfigMapRef != nil)
	}
	p.labels("namespaceMetadata", spec.NamespaceMetadata)
	if spec.Kustomize != nil {
		p.labels("kustomize.commonMetadata", spec.Kustomize.CommonMetadata)
	}
	if spec.Substitute != nil {
		p.substitute(spec.Substitute)
	}
	if spec.Decryption != nil && spec.Decryption.SecretRef == (addons.DataRef{}) && !spec.Decryption.KeyService {
		p.add("decryption", "decryption.secretRef.name is missing: set it, or set decryption.keyService")
	}
	if _, err := window.Parse(spec.Windows); err != nil {
		p.add("windows", "%s", err)
	}
}

func (p *problems) source(helm *addons.HelmSource, git *addons.GitSource, oci *addons.OCISource) {
	switch {
	case oci != nil && (helm != nil || git != nil):
		p.add("oci", "oci cannot be combined with helm or git: define an add-on for each")
	case oci != nil:
		p.login("oci", oci.Repo, oci.CredentialsSecretRef, oci.Provider)
		p.repositoryPath("oci.path", oci.Path)
	case helm == nil && git == nil:
		p.add("git", missingSource)
	case helm == nil && git.Path == "":
		p.add("git.path", "git.path is missing")
	case helm != nil && git != nil && git.Manifests != "":
		p.add("git.manifests", "with helm, name the folder of manifests in git.path")
	}
	if helm != nil {
		p.helm(helm)
	}
	if git != nil {
		p.git(git)
	}
}

func (p *problems) helm(s *addons.HelmSource) {
	switch {
	case !helmRepoForm.MatchString(s.Repo):
		p.add("helm.repo", "helm.repo must be a URL that begins with https://, http:// or oci://")
	case credentialsForm.MatchString(s.Repo):
		p.add("helm.repo", "helm.repo must not contain a user name or password: put them in a Secret and name it in helm.credentialsSecretRef")
	default:
		p.login("helm", s.Repo, s.CredentialsSecretRef, s.Provider)
	}
}

// login checks the login of helm or oci.
func (p *problems) login(field, repo string, secret *addons.SecretRef, provider addons.RegistryProvider) {
	if provider != "" && secret != nil {
		p.add(field+".provider", "set only one of %[1]s.provider and %[1]s.credentialsSecretRef", field)
		return
	}

	p.provider(field, provider, repo)
}

// provider checks the login of the repository in the given field.
func (p *problems) provider(field string, provider addons.RegistryProvider, repo string) {
	if err := provider.Check(repo); provider != "" && err != nil {
		p.add(field+".provider", "%s.provider: %s", field, err)
	}
}

func (p *problems) git(s *addons.GitSource) {
	switch {
	case s.Repo == "":
	case !gitRepoForm.MatchString(s.Repo):
		p.add("git.repo", "git.repo must be owner/name, a URL that begins with https://, http:// or file:///, or an absolute path; for SSH, use ssh://user@host/path or user@host:path")
	case credentialsForm.MatchString(s.Repo) && !giturl.NamesAccount(s.Repo):
		p.add("git.repo", "git.repo must not contain a user name or password: put them in a Secret and name it in git.credentialsSecretRef")
	}
	p.repositoryPath("git.path", s.Path)
	p.repositoryPath("git.manifests", s.Manifests)

	if s.Dependencies == nil {
		return
	}

	for i, entry := range s.Dependencies.Credentials {
		field := fmt.Sprintf("git.dependencies.credentials[%d]", i)
		if (entry.Provider == "") == (entry.SecretRef.Name == "") {
			p.add(field, "set exactly one of %[1]s.secretRef.name and %[1]s.provider", field)
		}
		p.provider(field, entry.Provider, entry.Repo)
	}
}

func (p *problems) repositoryPath(field, value string) {
	switch {
	case strings.HasPrefix(value, "/"):
		p.add(field, "%s must be relative to the repository root: remove the leading slash", field)
	case parentDirForm.MatchString(value):
		p.add(field, "%s must not leave the repository: remove the .. segments", field)
	}
}

func (p *problems) releaseName(d *Definition) {
	const maxRelease = 53
	if d.Spec.ReleaseName == "" && d.Spec.Source.Helm != nil && len(d.Name) > maxRelease {
		p.add("name", "name is also the Helm release name, which is limited to %d characters: set releaseName", maxRelease)
	}
}

func (p *problems) dependsOn(name string, all []addons.Dependency) {
	seen := map[string]bool{}
	for i, d := range all {
		field := fmt.Sprintf("dependsOn[%d].name", i)
		switch {
		case d.Name == name:
			p.add(field, "an add-on cannot depend on itself: remove its own name from dependsOn")
		case seen[d.Name]:
			p.add(field, "dependsOn lists %s twice", quoted(d.Name))
		}
		seen[d.Name] = true
	}
}

func (p *problems) oneRef(list string, i int, hasSecret, hasConfigMap bool) {
	if hasSecret == hasConfigMap {
		p.add(fmt.Sprintf("%s[%d]", list, i), "set exactly one of secretRef and configMapRef in each of %s", list)
	}
}

func (p *problems) substitute(s *addons.Substitute) {
	for _, name := range slices.Sorted(maps.Keys(s.Values)) {
		if !variableForm.MatchString(name) {
			p.add("substitute.values."+name, "%s is not a variable name: use letters, digits and underscores", quoted(name))
		}
	}
	for i, from := range s.From {
		p.oneRef("substitute.from", i, from.SecretRef != nil, from.ConfigMapRef != nil)
	}
}

func (p *problems) labels(field string, m *addons.Metadata) {
	if m == nil {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(m.Labels)) {
		if found := append(validation.IsQualifiedName(key), validation.IsValidLabelValue(m.Labels[key])...); len(found) > 0 {
			p.add(field+".labels."+key, "%s.labels: %s: %s", field, quoted(key), found[0])
		}
	}
}

func inRepository(valuesFile string) bool {
	return !strings.HasPrefix(valuesFile, addons.ChartFilePrefix)
}

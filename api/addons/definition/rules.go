package definition

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/giturl"
	"example.com/fairlead/internal/pkg/window"
)

// These rules mirror the validation of the Addon CRD, using the field paths of a definition
// file. The rules for lists are in lists.go.

const (
	maxLabel   = 63
	maxRelease = 53
	maxName    = 253
	maxURL     = 2048
	maxPath    = 1024
	maxTitle   = 1024
	maxText    = 64 << 10
	maxValues  = 512 << 10
	maxTimeout = 86_400

	maxChartLogins = 16
)

var (
	labelForm       = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`)
	releaseForm     = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)
	chartForm       = regexp.MustCompile(`^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+)*$`)
	versionForm     = regexp.MustCompile(`^[-0-9A-Za-z._+*^~<>=!|, ]+$`)
	helmRepoForm    = regexp.MustCompile(`^(https?|oci)://[^/]`)
	gitRepoForm     = regexp.MustCompile(`^([A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+|(https?|ssh)://[^/].*|[A-Za-z0-9_.-]+@[A-Za-z0-9_.-]+:.+|file:///.*|/.*)$`)
	revisionForm    = regexp.MustCompile(`^[^\s-]\S*$`)
	credentialsForm = regexp.MustCompile(`^((https?|oci)://[^/]*|ssh://[^/]*:[^/]*)@`)
	loginScopeForm  = regexp.MustCompile(`^(https?|oci)://[^/@?#\s]+(/[^?#\s]*)?$`)
	digestForm      = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
	semverForm      = regexp.MustCompile(`^v?[0-9]+\.[0-9]+\.[0-9]+([-+][-+.0-9A-Za-z]+)?$`)
	metadataForm    = regexp.MustCompile(`^[-0-9A-Za-z]+(\.[-0-9A-Za-z]+)*$`)
	durationForm    = regexp.MustCompile(`^([0-9]{1,5}h)?([0-9]{1,5}m)?([0-9]{1,5}s)?$`)
	parentDirForm   = regexp.MustCompile(`(^|/)[.][.](/|$)`)
)

// checkRules validates the field values of d.
func (p *problems) checkRules(d *Definition) {
	p.label("name", d.Name)
	p.label("namespace", d.Spec.Namespace)
	p.source(d)
	p.releaseName(d)
	p.atMost("values", d.Spec.Values, maxValues)
	p.patches("patches", d.Spec.Patches)
	p.build(&d.Spec)
	p.valuesFrom(d.Spec.ValuesFrom)
	p.ignoreDifferences(d.Spec.IgnoreDifferences)
	p.dependsOn(d.Name, d.Spec.DependsOn)
	p.policies(&d.Spec)
	if _, err := window.Parse(d.Spec.Windows); err != nil {
		p.add("windows", "%s", err)
	}
	if ref := d.Spec.ServiceAccountRef; ref != nil {
		p.label("serviceAccountRef.namespace", ref.Namespace)
		p.matches("serviceAccountRef.name", ref.Name, maxName, releaseForm, "use lowercase letters, digits, dashes and dots, and start and end with a letter or digit")
	}
	if t := d.Spec.HookTimeout; t < 0 || t > maxTimeout {
		p.add("hookTimeout", "hookTimeout is %d: set seconds from 1 to %d, or 0 for the default of 600", t, maxTimeout)
	}
	p.atMost("title", d.Spec.Title, maxTitle)
	p.atMost("category", d.Spec.Category, maxTitle)
	p.atMost("description", d.Spec.Description, maxText)
}

func (p *problems) policies(spec *addons.AddonSpec) {
	switch spec.ReplacePolicy {
	case "", addons.ReplaceNever, addons.ReplaceOnApproval:
	default:
		p.add("replacePolicy", "replacePolicy is %q: set Never or OnApproval", spec.ReplacePolicy)
	}
	switch spec.CRDs {
	case "", addons.CRDsApply, addons.CRDsCreate, addons.CRDsSkip:
	default:
		p.add("crds", "crds is %q: set Apply, Create or Skip", spec.CRDs)
	}
	if spec.HelmVersion != "" {
		p.matches("helmVersion", spec.HelmVersion, maxLabel, semverForm, "write a version such as v4.0.0")
	}
	if r := spec.Remediation; r != nil && r.Timeout != "" {
		p.matches("remediation.timeout", r.Timeout, maxLabel, durationForm, "write a duration such as 90s, 5m or 1h30m")
	}
}

func (p *problems) label(field, value string) {
	switch {
	case value == "":
		p.add(field, "%s is missing", field)
	case len(value) > maxLabel || !labelForm.MatchString(value):
		p.add(field, "%s is %s: it must be a DNS label: at most %d lowercase letters, digits and dashes, with no dash at either end", field, quoted(value), maxLabel)
	}
}

func (p *problems) source(d *Definition) {
	helm, git := d.Spec.Source.Helm, d.Spec.Source.Git
	switch {
	case helm == nil && git == nil:
		p.add("git", "set helm, git or both")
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
	case !p.required("helm.repo", s.Repo, maxURL):
	case !helmRepoForm.MatchString(s.Repo):
		p.add("helm.repo", "helm.repo must be a URL that begins with https://, http:// or oci://")
	case credentialsForm.MatchString(s.Repo):
		p.add("helm.repo", "helm.repo must not contain a user name or password: put them in a Secret and name it in helm.credentialsSecretRef")
	}
	p.matches("helm.chart", s.Chart, maxName, chartForm, "a chart name may contain letters, digits, dots, dashes and underscores")
	p.matches("helm.version", s.Version, maxName, versionForm, "write a version, or a range such as ~1.10.0")
	if s.Digest != "" {
		p.matches("helm.digest", s.Digest, maxName, digestForm, "write sha256: and 64 hexadecimal digits")
	}
	if s.VersionMetadata != "" {
		p.matches("helm.versionMetadata", s.VersionMetadata, maxLabel, metadataForm, "use letters, digits and dashes, separated by dots")
	}
	p.credentials("helm.credentialsSecretRef", s.CredentialsSecretRef)
}

func (p *problems) git(s *addons.GitSource) {
	switch {
	case s.Repo == "" || !p.required("git.repo", s.Repo, maxURL):
	case !gitRepoForm.MatchString(s.Repo):
		p.add("git.repo", "git.repo must be owner/name, a URL that begins with https://, http:// or file:///, or an absolute path; for SSH, use ssh://user@host/path or user@host:path")
	case credentialsForm.MatchString(s.Repo) && !giturl.NamesAccount(s.Repo):
		p.add("git.repo", "git.repo must not contain a user name or password: put them in a Secret and name it in git.credentialsSecretRef")
	}
	p.repositoryPath("git.path", s.Path)
	p.repositoryPath("git.manifests", s.Manifests)
	if s.Revision != "" {
		p.matches("git.revision", s.Revision, maxName, revisionForm, "write a commit, a branch or a tag")
	}
	p.credentials("git.credentialsSecretRef", s.CredentialsSecretRef)
	if s.Dependencies != nil {
		eachItem(p, "git.dependencies.credentials", s.Dependencies.Credentials, maxChartLogins, p.chartLogin)
	}
}

func (p *problems) chartLogin(field string, c addons.ChartCredentials) {
	// The value is not quoted, because it may contain a password.
	if p.required(field+".repo", c.Repo, maxURL) && !loginScopeForm.MatchString(c.Repo) {
		p.add(field+".repo", "%s.repo must be a URL that begins with https://, http:// or oci://, without a user name or query", field)
	}
	p.credentials(field+".secretRef", &c.SecretRef)
}

func (p *problems) repositoryPath(field, value string) {
	switch {
	case !p.atMost(field, value, maxPath):
	case strings.HasPrefix(value, "/"):
		p.add(field, "%s must be relative to the repository root: remove the leading slash", field)
	case parentDirForm.MatchString(value):
		p.add(field, "%s must not leave the repository: remove the .. segments", field)
	}
}

func (p *problems) credentials(field string, ref *addons.SecretRef) {
	if ref != nil {
		p.required(field+".name", ref.Name, maxName)
	}
}

func (p *problems) releaseName(d *Definition) {
	switch name := d.Spec.ReleaseName; {
	case name != "":
		p.matches("releaseName", name, maxRelease, releaseForm, "use lowercase letters, digits, dashes and dots, and start and end with a letter or digit")
	case d.Spec.Source.Helm != nil && len(d.Name) > maxRelease && len(d.Name) <= maxLabel:
		p.add("name", "name is also the Helm release name, which is limited to %d characters: set releaseName", maxRelease)
	}
}

// matches records a problem if the value is missing, is too long or does not match the pattern `form`.
func (p *problems) matches(field, value string, limit int, form *regexp.Regexp, remedy string) {
	if p.required(field, value, limit) && !form.MatchString(value) {
		p.add(field, "%s is %s: %s", field, quoted(value), remedy)
	}
}

// required records a problem if the value is missing or too long. It returns true if the value is neither.
func (p *problems) required(field, value string, limit int) bool {
	if value == "" {
		p.add(field, "%s is missing", field)
		return false
	}
	return p.atMost(field, value, limit)
}

func (p *problems) atMost(field, value string, limit int) bool {
	n := utf8.RuneCountInString(value)
	if n > limit {
		p.add(field, "%s has %d characters; the limit is %d", field, n, limit)
	}
	return n <= limit
}

// quoted quotes a value for an error message, and truncates a long one.
func quoted(value string) string {
	if r := []rune(value); len(r) > maxLabel {
		value = string(r[:maxLabel]) + "…"
	}
	return fmt.Sprintf("%q", value)
}

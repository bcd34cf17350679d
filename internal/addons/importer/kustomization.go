package importer

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const fluxSystem = "flux-system"

var literalName = regexp.MustCompile(`^[-A-Za-z0-9.:]*$`)

// fluxRef refers to an object, by default in the referrer's namespace.
type fluxRef struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Optional  bool   `json:"optional"`
}

func (r fluxRef) resolve(namespace string) ref {
	return ref{r.Kind, cmp.Or(r.Namespace, namespace), r.Name}
}

// fluxCommon holds the fields that a Kustomization and a HelmRelease share.
type fluxCommon struct {
	TargetNamespace string `json:"targetNamespace"`
	DependsOn       []struct {
		fluxRef
		ReadyExpr string `json:"readyExpr"`
	} `json:"dependsOn"`
	Suspend            bool                 `json:"suspend"`
	Timeout            string               `json:"timeout"`
	ServiceAccountName string               `json:"serviceAccountName"`
	CommonMetadata     *addons.Metadata     `json:"commonMetadata"`
	HealthCheckExprs   []addons.HealthCheck `json:"healthCheckExprs"`
}

type ignoreRule struct {
	Paths  []string           `json:"paths"`
	Target addons.PatchTarget `json:"target"`
}

type kustomizationSpec struct {
	fluxCommon
	SourceRef               fluxRef        `json:"sourceRef"`
	Path                    string         `json:"path"`
	Prune                   bool           `json:"prune"`
	DeletionPolicy          string         `json:"deletionPolicy"`
	Force                   bool           `json:"force"`
	NamePrefix              string         `json:"namePrefix"`
	NameSuffix              string         `json:"nameSuffix"`
	Components              []string       `json:"components"`
	IgnoreMissingComponents bool           `json:"ignoreMissingComponents"`
	Patches                 []addons.Patch `json:"patches"`
	Images                  []addons.Image `json:"images"`
	Ignore                  []ignoreRule   `json:"ignore"`
	Decryption              *struct {
		SecretRef fluxRef `json:"secretRef"`
	} `json:"decryption"`
	PostBuild struct {
		Substitute         map[string]string `json:"substitute"`
		SubstituteStrategy string            `json:"substituteStrategy"`
		SubstituteFrom     []fluxRef         `json:"substituteFrom"`
	} `json:"postBuild"`
}

func (im *importer) convertKustomization(a *app) {
	var spec kustomizationSpec
	a.decode(a.object, &spec, harmlessIn(kindKustomization)...)
	d := newAddon(addons.AddonSpec{
		Namespace: cmp.Or(spec.TargetNamespace, a.namespace),
		Prune:     spec.Prune,
		Kustomize: &addons.Kustomize{
			Namespace: spec.TargetNamespace, NamePrefix: spec.NamePrefix, NameSuffix: spec.NameSuffix,
			Components: spec.Components, IgnoreMissingComponents: spec.IgnoreMissingComponents,
			Patches: spec.Patches, Images: spec.Images, CommonMetadata: spec.CommonMetadata,
		},
		Substitute:        spec.substitute(a.namespace, im.strict()),
		IgnoreDifferences: a.fluxIgnores(spec.Ignore),
	})
	a.applyCommon(d, spec.fluxCommon)
	if spec.DeletionPolicy == "Orphan" {
		a.note("deletionPolicy is not carried over: an uninstall deletes its objects")
	}
	if spec.Force {
		d.Spec.ReplacePolicy = addons.ReplaceOnApproval
	}
	if spec.PostBuild.SubstituteStrategy == "Always" && len(spec.PostBuild.Substitute) == 0 {
		// An add-on substitutes only if it has a variable.
		d.Spec.Substitute = cmp.Or(d.Spec.Substitute, &addons.Substitute{Strict: new(im.strict())})
		d.Spec.Substitute.Values = map[string]string{"_": ""}
	}
	if d.Spec.Substitute != nil {
		a.variables = &variables{im: im, owner: a, spec: d.Spec.Substitute}
	}

	source := spec.SourceRef.resolve(a.namespace)
	folder := cmp.Or(spec.Path, ".")

	if a.readsArtifact() {
		d.Spec.Source.OCI = im.fluxArtifact(a, source, folder)
	} else if r, ok := im.fluxRepository(a, source, folder); ok {
		d.Spec.Source.Git, d.checkout = im.gitSource(a, r, folder), r.top.in
	}

	if _, hasFiles := d.Spec.Source.Folder(); hasFiles {
		a.addons = []*addon{d}
	}
}

func (spec kustomizationSpec) substitute(namespace string, strict bool) *addons.Substitute {
	if len(spec.PostBuild.Substitute)+len(spec.PostBuild.SubstituteFrom) == 0 {
		return nil
	}

	s := &addons.Substitute{Values: spec.PostBuild.Substitute, Strict: &strict}
	for _, from := range spec.PostBuild.SubstituteFrom {
		source, data := addons.VariablesSource{Optional: from.Optional}, &addons.DataRef{Name: from.Name, Namespace: namespace}
		if from.Kind == kindSecret {
			source.SecretRef = data
		} else {
			source.ConfigMapRef = data
		}
		s.From = append(s.From, source)
	}
	return s
}

func (a *app) applyCommon(d *addon, spec fluxCommon) {
	if d.Spec.Suspend = spec.Suspend; spec.Suspend {
		a.note("it is suspended, and so is the add-on")
	}
	d.addHealthChecks(spec.HealthCheckExprs)
	if spec.ServiceAccountName != "" {
		// Flux takes the account from the namespace of the Kustomization or HelmRelease, not from targetNamespace.
		d.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: a.namespace, Name: spec.ServiceAccountName}
	}
	for _, dependency := range spec.DependsOn {
		if dependency.ReadyExpr != "" {
			a.note("the readyExpr of its dependency %s is not carried over: the add-on waits until that is healthy", dependency.Name)
		}
		dependency.Kind = a.kind
		a.dependsOn = append(a.dependsOn, dependency.resolve(a.namespace))
	}
}

// addHealthChecks adds the checks for the kinds that d has none for, except the kinds of Flux itself.
func (d *addon) addHealthChecks(checks []addons.HealthCheck) {
	for _, check := range checks {
		group := path.Dir(check.APIVersion)
		sameKind := func(own addons.HealthCheck) bool { return path.Dir(own.APIVersion) == group && own.Kind == check.Kind }
		if !slices.Contains([]string{groupHelm, groupKustomize, groupSource}, group) && !slices.ContainsFunc(d.Spec.HealthChecks, sameKind) {
			d.Spec.HealthChecks = append(d.Spec.HealthChecks, check)
		}
	}
}

func (a *app) fluxIgnores(rules []ignoreRule) (all []addons.IgnoredDifference) {
	for _, rule := range rules {
		t := rule.Target
		if t.LabelSelector+t.AnnotationSelector != "" || !literalName.MatchString(t.Group+t.Kind+t.Namespace+t.Name) || slices.Contains(rule.Paths, "") {
			a.note("the ignore rule for %q is not carried over: it uses a selector or a pattern, or covers whole objects", rule.Paths)
			continue
		}
		all = append(all, addons.IgnoredDifference{
			Group: cmp.Or(t.Group, "*"), Kind: cmp.Or(t.Kind, "*"), Namespace: t.Namespace, Name: t.Name, JSONPointers: rule.Paths,
		})
	}
	return all
}

// fluxConnectionFields change how Flux connects to a source. An add-on has no equivalent for them.
var fluxConnectionFields = []string{"proxySecretRef", "serviceAccountName", "certSecretRef", "insecure"}

// sourceAccess holds the fields that all of Flux's sources share.
type sourceAccess struct {
	URL           string   `json:"url"`
	SecretRef     fluxRef  `json:"secretRef"`
	CertSecretRef *fluxRef `json:"certSecretRef"`
	Provider      string   `json:"provider"`
}

// decodeSource decodes the spec of the Flux source o into `spec`, which is or embeds a sourceAccess.
func (a *app) decodeSource(o object, spec any, dropped ...string) {
	a.decode(o, spec, append(dropped, "interval", "timeout", "suspend", "accessFrom", "verify", "proxySecretRef", "serviceAccountName", "insecure")...)

	for _, field := range o.fieldsSet(fluxConnectionFields) {
		a.note("spec.%s of %s is not carried over", field, o.ref())
	}

	if o.verifies() {
		a.loseSignature("Flux", o.ref().String())
	}
}

// fieldsSet returns those of the named fields that o's spec has, unless they are false.
func (o object) fieldsSet(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		value := o.valueAt("spec", name)
		return value == nil || value == false
	})
}

// verifies reports whether Flux checks the signature of a source.
func (o object) verifies() bool {
	spec, _ := o.Object["spec"].(map[string]any)
	return spec["verify"] != nil
}

// fluxRepository returns the git repository behind a Flux source. The source must be a GitRepository, or an
// ExternalArtifact whose files are copied from a GitRepository.
func (im *importer) fluxRepository(a *app, source ref, folder string) (repository, bool) {
	if source.kind == "ExternalArtifact" {
		return im.artifact(a, source, folder)
	}

	o, found := im.findSource(a, source)

	if from := a.root().object.file; !found && from.in != nil && (source.name == fluxSystem || source.kind == kindGitRepository) {
		// Guess the missing source, because the GitRepository that `flux bootstrap` creates is usually not in the
		// imported files. Walk from the top of the checkout down to the root app's file, and use the first directory
		// that contains `folder`. Subdirectories are tried because the source may be an artifact built from one.
		for dir := (location{from.in, "."}); dir.contains(from); dir = dir.join(strings.Split(strings.TrimPrefix(from.path, dir.path+"/"), "/")[0]) {
			if dir.join("./"+folder).exists() && (source.name == fluxSystem || path.Clean("./"+folder) != ".") {
				im.remarks = appendNew(im.remarks, source.String()+" is not in the files, and is taken to be "+path.Join(from.in.dir, dir.path))
				return repository{top: dir}, true
			}
		}
	}
	switch {
	case source.kind != kindGitRepository:
		// The apps that it deploys can still be imported from a cluster.
		if found && o.verifies() {
			a.loseSignature("Flux", source.String())
		}

		a.refuse("its source is %s; manifests must be in git", source)
	case !found:
		a.refuse("%s was not found", source)
	default:
		return im.gitRepository(a, im.substituted(o), source.namespace), true
	}
	return repository{}, false
}

// findSource looks up a Flux source, and records that its signature check is unknown if the input lacks it.
func (im *importer) findSource(a *app, source ref) (object, bool) {
	o, found := im.find(a, source)
	if !found {
		a.unseen = appendNew(a.unseen, "whether Flux verifies "+source.String())
	}

	return o, found
}

func (im *importer) gitRepository(a *app, o object, namespace string) repository {
	var spec struct {
		sourceAccess
		Ref struct {
			Branch string `json:"branch"`
			Tag    string `json:"tag"`
			SemVer string `json:"semver"`
			Name   string `json:"name"`
			Commit string `json:"commit"`
		} `json:"ref"`
		Ignore string `json:"ignore"`
	}
	a.decodeSource(o, &spec, "gitImplementation", "sparseCheckout", "recurseSubmodules")
	if spec.Ref.SemVer != "" && spec.Ref.Commit+spec.Ref.Name == "" {
		a.refuse("%s follows a version range; name a tag, branch or commit", o.ref())
	}
	r := im.repository(spec.URL, cmp.Or(spec.Ref.Commit, strings.TrimPrefix(spec.Ref.Name, "refs/heads/"), spec.Ref.Tag, spec.Ref.Branch))

	r.credentials = ref{kindSecret, namespace, spec.SecretRef.Name}
	if spec.usesIdentity() {
		r.credentials = a.tokenSecret(ref{o.GetKind(), namespace, o.GetName()}, spec.Provider, "for git")
	}
	if spec.Ignore != "" && a.kind == kindKustomization && !hasKustomization(r.at(a.object.stringAt("spec", "path"))) {
		a.note("spec.ignore of %s is not carried over; it matters if it hides manifests in a folder without a kustomization", o.ref())
	}
	return r
}

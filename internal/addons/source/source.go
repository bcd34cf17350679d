package source

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"helm.sh/helm/v3/pkg/release"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/charts/registrylogin"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/outcome"
)

const (
	// maxError and maxWarning limit the length of messages, in bytes.
	maxError   = 4096
	maxWarning = 1024
)

// errNoSource is returned for an Addon that the API server's validation would have rejected.
var errNoSource = errors.New("it has no source: set spec.source.helm, spec.source.git or spec.source.oci")

// Sources fetches charts, git folders and OCI artifacts, and renders them for a cluster.
type Sources struct {
	Charts   *charts.Fetcher
	Git      *git.Reader
	Renderer Renderer
	Cluster  Cluster
	// Client reads Secrets and ConfigMaps with Fairlead's own permissions, not those of add-ons.
	Client client.Reader
	// Namespace is the one that Fairlead runs in.
	Namespace string
	// GitBase is the URL prefix for repositories written as owner/name. It may be empty.
	GitBase string
	// RemoteHosts are the hosts from which kustomizations may fetch bases and files: name,
	// name:port, *.domain, or * for all.
	RemoteHosts []string
	// KeyService serves spec.decryption.keyService, and may be nil. A confined add-on may use it only if
	// KeyServiceNamespaces holds the namespace of its ServiceAccount, or *.
	KeyService           *sops.ServiceClient
	KeyServiceNamespaces []string
	// Identity logs in to the registries of sources that name a provider, and may be nil. A Preview does not use it.
	Identity *registrylogin.Logins
	// Hash must be a keyed hash, because its input may contain secrets.
	Hash func([]byte) string

	// legacy maps an add-on's name to a value of type `remembered`.
	legacy sync.Map
	// lastRenders maps an add-on's name to a lastRender.
	lastRenders sync.Map
}

// Renderer renders packaged charts.
type Renderer interface {
	Chart(ctx context.Context, archive []byte, req render.Request) (set manifest.Set, answers []render.Answer, digest render.Digest, err error)
}

// Cluster describes the cluster that add-ons are rendered for.
type Cluster interface {
	Capabilities(ctx context.Context) (caps render.Capabilities, partial string, err error)
	Lookup(ctx context.Context, q render.Question) (map[string]any, error)
	Scope() manifest.Scope
	// Refresh invalidates the cached list of APIs.
	Refresh()
	// DeletedSecret returns the last state of a deleted Secret, or nil.
	DeletedSecret(namespace, name string) map[string]any
	// HelmRelease returns Helm's newest record of a release, or nil.
	HelmRelease(ctx context.Context, namespace, name string) (*release.Release, error)
}

// Rendered is the desired state of an add-on.
type Rendered struct {
	storage.Render

	// Secrets are the values to mask in addition to those of the Secrets in Set.
	Secrets [][]byte
	// Commit is the commit of source.git that was read, or empty.
	Commit string
	// Warning is a message for the user, or empty.
	Warning string
	// Partial describes the unavailable API groups that the chart may depend on. If it is not empty, Set may lack
	// objects.
	Partial string
	// Unread lists the parts of a folder that may hold manifests and were not read.
	Unread string
	// Losses name the generated values, such as passwords, that applying this render would replace with new ones. Unlike
	// the embedded Uncertain field, it is empty once this render has been applied.
	Losses []harmgate.Finding
	// Correction is the embedded Corrects field until this render has been applied, and then empty.
	Correction string
	// Definition is a hash of the inputs that people write: the spec and the files in git. It does not cover the
	// Secrets and ConfigMaps that the spec refers to, or the chart version that a range resolves to.
	Definition string
	// Encrypted is as in Output.
	Encrypted map[string]string
	// Known is an index into the stored renders that were passed to Sources.Render. It identifies the one that was
	// reused, and is -1 if none was. A folder's stored render is reused if newer commits do not affect it.
	// Revision then remains the commit that was originally rendered.
	Known int
}

// MaskReplaced adds the secrets of earlier renders to r.Secrets. They must be masked too, because a plan shows the
// old values next to the new ones.
func (r *Rendered) MaskReplaced(known []storage.Render) {
	for _, k := range known {
		r.Secrets = append(r.Secrets, secretsOf(k.Set)...)
	}
}

// Render renders the Addon's source. The parameter known holds the add-on's stored renders, with the applied one
// last.
//
// A chart may generate random values, such as passwords. Render preserves those of the stored renders as long as
// the chart, its Helm values, the release name, the namespace and spec.helmVersion are unchanged. If a change in
// the cluster makes that impossible, Rendered.Losses names the affected random values.
//
// Errors have secrets redacted, and wrap fetch.ErrPermanent if the source must be changed.
func (s *Sources) Render(ctx context.Context, a *addons.Addon, known ...storage.Render) (Rendered, error) {
	return s.readAndRender(ctx, a, known, false)
}

// RenderUnmarked renders objects that are neither stored nor shown. It does not mark the values that derive from
// secrets, which saves rendering the source again.
func (s *Sources) RenderUnmarked(ctx context.Context, a *addons.Addon) (Rendered, error) {
	return s.readAndRender(ctx, a, nil, true)
}

func (s *Sources) readAndRender(ctx context.Context, a *addons.Addon, known []storage.Render, skipMarks bool) (Rendered, error) {
	// The status, unlike this process, still knows after a restart that the last render may have exceeded a limit.
	if a.Status.Phase == addons.PhaseError && a.Status.ObservedGeneration == a.Generation {
		ctx = isolate.Failing(ctx)
	}

	ctx = account.With(ctx, a)
	in, err := s.read(ctx, a)
	if err == nil {
		in.skipMarks = skipMarks

		var r Rendered
		if r, err = s.render(ctx, a, in, known); err == nil {
			r.Secrets = slices.Concat(in.secrets, s.remembered(a.Name).secrets)
			r.MaskReplaced(known)
			return r, nil
		}
	}

	return Rendered{}, outcome.RetainUnplanned(err, redactError(fmt.Errorf("%s: %w", describeSource(a), err), in.secrets))
}

// Secrets returns the values to mask from the Secrets that the Addon refers to, without rendering. A missing or
// unusable object is not an error.
func (s *Sources) Secrets(ctx context.Context, a *addons.Addon) ([][]byte, error) {
	in, err := s.read(ctx, a)
	if err != nil && !isMissing(err) {
		return nil, redactError(fmt.Errorf("read the secrets of add-on %s: %w", a.Name, err), in.secrets)
	}
	return slices.Concat(in.secrets, s.remembered(a.Name).secrets), nil
}

func (s *Sources) render(ctx context.Context, a *addons.Addon, in *inputs, known []storage.Render) (r Rendered, err error) {
	if in.capabilities, in.partial, err = s.Cluster.Capabilities(ctx); err != nil {
		return r, err
	}

	inputs := s.inputsDigest(a, in)
	in.reads = git.Reads{}

	p, c, err := s.runPipeline(ctx, a, in, nil, known)
	if err == nil {
		definition := s.definitionHash(&a.Spec, p) // before the chart's lookups add to p.public
		r, p, err = s.renderUnderRules(ctx, a, in, p, c, known)
		r.Definition = definition
	}
	if err == nil {
		err = s.markDerived(ctx, a, in, p, &r, known)
	} else if p != nil {
		err = s.tracer(a, in, p, p.last).hide(ctx, err)
	}

	err = s.blameContent(ctx, p, c, r.Definition, err)
	if err != nil && c.commit != "" {
		return r, fmt.Errorf("commit %s: %w", c.commit, err)
	}

	if err != nil && c.revision != "" {
		return r, fmt.Errorf("%s: %w", c.revision, err)
	}
	if err != nil {
		return r, err
	}

	s.recordFindings(a, p, &r, known)
	s.recordRender(a, in, inputs, r)
	r.updateArtifactRevision(c)

	if r.Known < 0 && a.Spec.Substitute != nil {
		r.Variables = sets.List(p.variablesRead)
	}

	r.Commit = c.commit
	r.Encrypted = p.encrypted
	r.Unread = text.Head(strings.Join(p.folder.Ignored, ", "), maxWarning/2, "…")
	warnings := slices.Concat([]string{ignoredWarning(p.folder.Ignored)}, p.warnings, nameWarnings(r.Set), plan.UnmatchedRules(a.Spec.IgnoreDifferences, r.Set.Objects))
	r.Warning = strings.TrimPrefix(strings.Join(warnings, "; "), "; ")
	return r, nil
}

// runPipeline checks out the git source or the artifact, if any, and runs the stages that precede the rendering of a chart: fetch,
// decrypt, build the folder, substitute variables and merge values. If the parameter `chart` is not nil, that
// chart is used and source.helm is not fetched.
func (s *Sources) runPipeline(ctx context.Context, a *addons.Addon, in *inputs, chart *Package, known []storage.Render) (_ *pipelineOutput, c checkout, err error) {
	switch from := a.Spec.Source; {
	case from.OCI != nil:
		c, err = fetchArtifact(ctx, s.Charts, from.OCI, in.credentials)
	case in.files != nil:
		c = checkout{url: giturl.Expand(from.Git.Repo, s.GitBase), files: in.files}
	case from.Git != nil:
		c, err = s.checkout(ctx, from.Git, in.access)
		if err == nil && in.reads != nil {
			c.files = in.reads.Record(c.files)
		}
	}

	if err != nil {
		return nil, checkout{}, err
	}

	p := &pipeline{
		pipelineOutput: pipelineOutput{spec: a.Spec, chart: chart}, in: in, repository: c.files, commit: c.digest, fetcher: s.Charts,
		remote: remote{hosts: s.RemoteHosts, git: s.Git, ownRepo: c.url, access: in.access, mayLogIn: in.mayLogIn},
		helm:   &inflater{renderer: s.Renderer, hash: s.Hash, known: map[string]string{}},
	}
	if c.warning != "" {
		p.warn("%s", c.warning)
	}
	for _, k := range known { // the applied render is last, so its entries take precedence
		maps.Copy(p.helm.known, k.Set.Inflated)
	}
	if err = p.run(ctx, a.Name); err == nil && p.chart != nil && a.Spec.Source.Helm == nil {
		p.chart.revision = c.revision
		p.chart.version = c.version
		p.chart.digest = c.digest
	}
	return &p.pipelineOutput, c, err
}

// reproduce runs the pipeline for the exact chart version that the stored render k used, even if the spec's
// version range or branch now resolves to a newer one.
func (s *Sources) reproduce(ctx context.Context, a *addons.Addon, in *inputs, k storage.Render) (_ *pipelineOutput, err error) {
	if in.capabilities, _, err = s.Cluster.Capabilities(ctx); err != nil {
		return nil, err
	}
	a, in.ruleSet = a.DeepCopy(), ruleSetOf(a, k.Rules)
	var cached *Package
	if from := a.Spec.Source; from.Helm != nil {
		from.Helm.Version = k.Version
		if archive, ok := s.Charts.Cached(k.Digest); ok {
			cached = &Package{Archive: archive, content: k.Digest}
		}
	} else if from.Git != nil {
		from.Git.Revision = k.Version
	} else if from.OCI != nil {
		a.Spec.Source.OCI = from.OCI.At(k.Revision)
	}

	p, _, err := s.runPipeline(ctx, a, in, cached, []storage.Render{k})
	if err == nil && p.chart == nil {
		err = fetch.Permanent("it is not a Helm chart")
	}
	return p, err
}

// prepare adds the git folder's objects to the chart's output (the parameter `set`). It then applies the spec's
// options, such as patches, and gives the objects the add-on's label.
func (s *Sources) prepare(ctx context.Context, a *addons.Addon, p *pipelineOutput, set manifest.Set) (_ manifest.Set, uses []harmgate.PatchUse, err error) {
	if set = p.combine(set); a.Spec.SkipHooks {
		set.Hooks = nil
	}
	if a.Spec.CreateNamespace {
		set = manifest.WithNamespace(set, a.Spec.Namespace, createdNamespace)
	}

	set, uses, err = p.patch(ctx, s.place(a, set))
	if err != nil {
		return manifest.Set{}, nil, err
	}

	return manifest.SecretData(manifest.Label(set, addons.LabelAddon, a.Name)), uses, nil
}

func (s *Sources) place(a *addons.Addon, set manifest.Set) manifest.Set {
	return manifest.Place(set, manifest.Placement{Namespace: a.Spec.Namespace, Scope: s.Cluster.Scope()}).Set
}

// describeSource names the source of a for messages.
func describeSource(a *addons.Addon) string {
	switch in := a.Spec.Source; {
	case in.Helm != nil:
		return fmt.Sprintf("chart %s %s of %s", in.Helm.Chart, in.Helm.Version, in.Helm.Repo)
	case in.Git != nil:
		return fmt.Sprintf("folder %s of %s", in.Git.Path, in.Git.Repo)
	case in.OCI != nil:
		return fmt.Sprintf("artifact %s of %s", in.OCI.Reference(), in.OCI.Repo)
	}
	return "add-on " + a.Name
}

// redactError masks secrets in err, and truncates the middle of a long message.
func redactError(err error, secrets [][]byte) error {
	return mask.New(secrets).Error(err, func(s string) string { return text.Middle(s, maxError) })
}

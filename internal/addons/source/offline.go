package source

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/kustomize/kyaml/openapi"
	kyaml "sigs.k8s.io/kustomize/kyaml/yaml"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/addons/storage"
)

// ErrNoNetwork means that a render needs a download, but the client for it (Offline.Charts or Offline.Git) is nil.
var ErrNoNetwork = errors.New("downloads are disabled")

// Offline renders add-ons without a cluster, with the worker's pipeline.
type Offline struct {
	// Renderer runs the templates of charts. If it is nil, they run in this process, except in the fairlead binary.
	Renderer Renderer
	// Charts downloads charts and artifacts, and Git fetches the remote bases of kustomizations. Either may be nil.
	Charts *charts.Fetcher
	Git    *git.Reader
	// RemoteHosts are the hosts from which kustomizations may fetch bases and files. See Sources.RemoteHosts for
	// the syntax.
	RemoteHosts []string
	// NoRemotes makes every remote base and file of a kustomization fail with ErrNoNetwork.
	NoRemotes bool
	// Chart, if set, replaces the add-on's chart, which is then not downloaded.
	Chart *Package
	// Capabilities default to Helm's.
	Capabilities render.Capabilities
	// Objects are the Secrets and ConfigMaps that specs refer to. A reference without a namespace matches an
	// object in any namespace. A missing object is skipped, with a warning if it is a source of values or
	// variables.
	Objects []manifest.Object
	// AgeKeys are age identities for spec.decryption. Without any key, encrypted values become
	// placeholders.
	AgeKeys []byte
	// KeyService serves spec.decryption.keyService. It may be nil.
	KeyService *sops.ServiceClient
	// ShowSecrets leaves decrypted values, and values from the Secrets in Objects, unmasked.
	ShowSecrets bool
	// ShowWarnings repeats what Helm and kustomize write to the standard logger and to os.Stderr in the child processes
	// of the fairlead binary. In other programs, they write there themselves.
	ShowWarnings bool
	// Lenient turns the error for an invalid object in a chart's output into a warning. It has no effect if the
	// output must be patched, extended or masked, because that requires parsed objects.
	Lenient bool
}

// Output is the result of an offline render. Its objects have no ownership labels or annotations. Hooks that come
// from a manifest folder, not from a chart, are in Set.Objects rather than Set.Hooks.
type Output struct {
	Set      manifest.Set
	Warnings []string
	// MissingAPIs lists the APIs that a chart asked for, and that Offline.Capabilities lacks.
	MissingAPIs []string
	// Encrypted has a digest of the ciphertext of each SOPS file that the render read, by name.
	Encrypted map[string]string
	// Unshown is a digest of what Set may not show: the chart's values, the order of the SOPS files, and masked values.
	// It depends on secrets, so do not print it.
	Unshown string
	// Variables is as in storage.Render.
	Variables []string
	// Artifact has the files of source.oci, and Revision is their revision, if Render has fetched them.
	Artifact fs.FS
	Revision string

	// findings and patchUses are for FindingsAfter.
	findings  []harmgate.Finding
	patchUses []harmgate.PatchUse
	// hookText is what Helm printed for the chart's hooks. Unlike Set, it includes the tests.
	hookText []byte
	// verbatim returns the exact text that Helm or kustomize printed. It is nil if Set was modified afterwards.
	verbatim func(withHooks bool) string
}

// Text returns the objects as YAML documents.
func (o Output) Text(withHooks bool) (string, error) {
	if o.verbatim != nil {
		return o.verbatim(withHooks), nil
	}
	objects := o.Set.Objects
	if withHooks {
		objects = objectsAndHooks(o.Set)
	}
	var b strings.Builder
	for _, object := range objects {
		text, err := yaml.Marshal(object.Object)
		if err != nil {
			return "", fmt.Errorf("print %s of %s: %w", object.ID(), object.Source, err)
		}
		b.WriteString(sourceHeader + object.Source + "\n" + string(text))
	}
	return b.String(), nil
}

// FindingsAfter returns the findings that would make a cluster wait for an approval if o replaced running, which is zero
// for a first install. Their texts are not masked.
func (o Output) FindingsAfter(running Output) []harmgate.Finding {
	uses := harmgate.JudgePatches(patchedOf(storage.Render{Set: running.Set, PatchUses: running.patchUses}), patchedOf(storage.Render{Set: o.Set, PatchUses: o.patchUses}))

	return slices.DeleteFunc(slices.Concat(o.findings, harmgate.PatchFindings(uses)), func(f harmgate.Finding) bool { return f.In(running.findings) })
}

// Render renders the add-on. repository holds the files of its git source, if it has one. An artifact is fetched unless
// repository replaces it. Output.Warnings is set even if Render returns an error.
func (o *Offline) Render(ctx context.Context, a *addons.Addon, repository fs.FS) (Output, error) {
	in := &inputs{capabilities: o.Capabilities}
	p := &pipeline{
		pipelineOutput: pipelineOutput{spec: a.Spec, chart: o.Chart}, in: in, repository: repository, fetcher: o.Charts,
		remote: remote{hosts: o.RemoteHosts, git: o.Git, disabled: o.NoRemotes}, helm: &inflater{renderer: cmp.Or[Renderer](o.Renderer, jobRenderer{in}), hash: unkeyedHash},
	}
	in.skip = func(field, kind, name string) {
		p.warn("%s: %s %s is skipped: rendering without a cluster", field, kind, name)
	}
	p.in.redact = func(name string, _ []byte) {
		p.warn("%s is not decrypted: no age key was given and no key service is used, so its values are placeholders", name)
	}
	for _, entry := range a.Spec.Source.IdentityLogins() {
		p.warn("%s; trying without credentials", identitySkipped(entry))
	}
	out, err := o.render(ctx, a, p)
	if err != nil {
		return Output{Warnings: p.warnings}, redactError(err, in.secrets)
	}
	if len(p.folder.Ignored) > 0 {
		p.warn("ignored because the folder has no kustomization: %s", strings.Join(p.folder.Ignored, ", "))
	}
	out.Warnings = p.warnings
	out.MissingAPIs = slices.Compact(slices.Sorted(slices.Values(in.missingAPIs)))
	out.Encrypted = p.encrypted
	out.Variables = sets.List(p.variablesRead)
	out.findings = p.findings

	unshown := fmt.Sprintf("%#v %s", p.values, p.encryptedOrder)

	if !o.ShowSecrets && (p.hasSecrets || len(in.secrets) > 0) {
		for _, object := range objectsAndHooks(out.Set) {
			unshown += unkeyedHash(fmt.Appendf(nil, "%#v", object.Object))
		}

		out.maskSecrets(mask.New(in.secrets))
	}

	out.Unshown = unkeyedHash([]byte(unshown))

	return out, nil
}

func (o *Offline) render(ctx context.Context, a *addons.Addon, p *pipeline) (out Output, err error) {
	if err := o.read(ctx, a, p.in); err != nil {
		return out, err
	}

	var artifact checkout

	if from := a.Spec.Source.OCI; from != nil && p.repository == nil {
		if ref := from.CredentialsSecretRef; ref != nil {
			p.warn("oci.credentialsSecretRef: Secret %s is skipped: rendering without a cluster; trying without credentials", ref.Name)
		}

		artifact, err = fetchArtifact(ctx, o.Charts, from, nil)
		if err != nil {
			return out, fmt.Errorf("%s: %w", describeSource(a), err)
		}

		p.repository = artifact.files
	}

	t := tracer{addon: a, in: p.in, real: &p.pipelineOutput, finish: func(ctx context.Context, altered *pipelineOutput) (manifest.Set, error) {
		out, err := o.complete(ctx, a, p.in, altered)
		return out.Set, err
	}}

	// The tracer's renders stay quiet, because their warnings would quote altered secrets.
	realCtx := ctx
	if o.ShowWarnings {
		realCtx = isolate.ShowWarnings(ctx, func(text string) string { return mask.New(p.in.secrets).Text(text) })
	}

	if err = p.run(realCtx, a.Name); err == nil {
		out, err = o.complete(realCtx, a, p.in, &p.pipelineOutput)
	}
	switch {
	case o.ShowSecrets || !p.hasSecrets:
	case err != nil:
		err = t.hide(ctx, err)
	default:
		// Without secret inputs, the output is Helm's, with random values that no cluster gets.
		out.Set, err = t.markKinds(ctx, out.Set, tracing{inputs: true, generated: p.mayGenerateSecrets(out.Set)})
	}

	out.Artifact = artifact.files
	out.Revision = artifact.revision

	return out, err
}

// complete runs the stages that follow the pipeline: the chart's templates, and the spec's options.
func (o *Offline) complete(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput) (out Output, err error) {
	switch {
	case p.chart != nil:
		req := in.renderRequest(&a.Spec, a.Release(), p.values)
		req.Replay = p.replay

		result, err := o.template(ctx, p.chart.Archive, req)
		out.Set = result.Set
		out.hookText = result.Text[result.BeforeHooks:]
		in.missingAPIs = append(in.missingAPIs, result.MissingAPIs...)

		tolerated := result.Text != nil && o.Lenient && p.printsVerbatim(in)
		if err != nil && !tolerated {
			return out, err
		} else if err != nil {
			p.warn("%v", err)
		}

		if result.Text != nil && len(p.folder.Objects) == 0 {
			out.verbatim = result.Printed
		}
	case p.folder.Text != nil:
		out.verbatim = func(bool) string { return string(p.folder.Text) }
	}
	err = out.finish(ctx, p)
	return out, err
}

// template runs a chart's templates. A test's Renderer provides only the objects.
func (o *Offline) template(ctx context.Context, archive []byte, req render.Request) (render.IsolatedResult, error) {
	if o.Renderer == nil {
		return render.IsolatedRenderer{WithText: true}.Render(ctx, archive, req)
	}

	req.Hash = unkeyedHash
	set, _, _, err := o.Renderer.Chart(ctx, archive, req)

	return render.IsolatedResult{Set: set}, err
}

// printsVerbatim reports whether the chart's output can be printed exactly as Helm rendered it. That is the case
// if there are no objects to add, no changes to apply and no secrets to mask.
func (p *pipelineOutput) printsVerbatim(in *inputs) bool {
	return len(p.folder.Objects)+len(p.spec.Patches)+len(p.spec.Images)+len(p.sensitive)+len(in.secrets) == 0 && !p.hasSecrets && p.spec.NamespaceMetadata == nil
}

func (o *Offline) read(ctx context.Context, a *addons.Addon, in *inputs) (err error) {
	if in.capabilities.KubeVersion == "" {
		if in.capabilities, err = render.Offline("", in.capabilities.APIVersions); err != nil {
			return err
		}
	}
	if len(o.AgeKeys) > 0 && a.Spec.Decryption != nil {
		if err := in.addKeys(o.AgeKeys); err != nil {
			return fmt.Errorf("read the age keys: %w", err)
		}
	}
	err = in.read(ctx, &a.Spec, o.readData)
	o.addKeyService(ctx, a, in)
	return err
}

// readData implements dataReader with o.Objects.
func (o *Offline) readData(_ context.Context, kind string, ref addons.DataRef, remedy string) (string, map[string][]byte, error) {
	what := kind + " " + ref.Name
	for _, object := range o.Objects {
		if object.GetKind() == kind && object.GetName() == ref.Name && cmp.Or(ref.Namespace, object.GetNamespace()) == object.GetNamespace() {
			return what, dataOf(object), nil
		}
	}
	return what, nil, &missingError{what + " does not exist", remedy}
}

// finish adds the folder's objects to o.Set, and applies spec.namespaceMetadata, spec.patches and spec.images.
// It rejects SOPS ciphertext and Git LFS pointers that reached an object.
func (o *Output) finish(ctx context.Context, p *pipelineOutput) (err error) {
	if o.Set = p.combine(o.Set); len(p.spec.Patches)+len(p.spec.Images) > 0 || p.spec.NamespaceMetadata != nil {
		o.verbatim = nil
	}
	if len(p.spec.Patches) > 0 {
		o.Set = manifest.Place(o.Set, manifest.Placement{Namespace: p.spec.Namespace, Scope: builtInScope}).Set
	}

	set, uses, err := p.patch(ctx, o.Set)
	if err != nil {
		return err
	}

	o.Set = set
	o.patchUses = slices.Concat(p.folder.PatchUses, uses)
	p.warnings = append(p.warnings, p.unmatchedByHooks(ctx, unmatchedWarnings(uses), o.hookText)...)

	if holder, kind, found := folder.FindStandIn(o.Set); found {
		return fmt.Errorf("%s: %w", holder.ID(), kind.Err("a value in "+holder.Source))
	}
	return nil
}

// maskSecrets masks the given secret values wherever they occur. It also masks all data of Secret objects, because
// a very short value cannot be found by searching for its text.
func (o *Output) maskSecrets(secrets mask.Mask) {
	o.verbatim = nil
	for _, object := range objectsAndHooks(o.Set) {
		for _, field := range []string{"data", "stringData"} {
			if entries, _ := object.Object[field].(map[string]any); isSecret(object) {
				for key := range entries {
					entries[key] = mask.Masked
				}
			}
		}
		var hider mask.Hider
		hider.Add(object.Object, object.Marks())
		object.Object = hider.Hide(object.Object)
		maskLeaves(object.Object, secrets.Without(hider.Coincidences()))
	}
	for i := range o.Warnings {
		o.Warnings[i] = secrets.Leaf(o.Warnings[i])
	}
}

// maskLeaves masks maps and lists in place.
func maskLeaves(value any, secrets mask.Mask) any {
	switch v := value.(type) {
	case map[string]any:
		for key, child := range v {
			if key != "apiVersion" && key != "kind" {
				v[key] = maskLeaves(child, secrets)
			}
		}
	case []any:
		for i, child := range v {
			v[i] = maskLeaves(child, secrets)
		}
	case mask.Hidden:
		return secrets.Leaf(v.Shown)
	default:
		if text := fmt.Sprint(v); secrets.Leaf(text) != text {
			return secrets.Leaf(text)
		}
	}
	return value
}

// builtInScope is a manifest.Scope for the built-in Kubernetes kinds.
func builtInScope(k schema.GroupVersionKind) (namespaced, known bool) {
	return openapi.IsNamespaceScoped(kyaml.TypeMeta{APIVersion: k.GroupVersion().String(), Kind: k.Kind})
}

// unkeyedHash is plain SHA-256. The worker uses a keyed hash instead, so that a stored hash cannot reveal secret
// values. An offline render is not stored, so it needs no key.
func unkeyedHash(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// jobRenderer is a Renderer that records the missing APIs. It returns only the rendered objects. Its
// other results, the record of Helm `lookup` calls and the digest of the inputs, are always empty.
type jobRenderer struct{ in *inputs }

func (r jobRenderer) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	result, err := render.IsolatedRenderer{}.Render(ctx, archive, req)
	r.in.missingAPIs = append(r.in.missingAPIs, result.MissingAPIs...)

	return result.Set, nil, render.Digest{}, err
}

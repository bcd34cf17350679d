package source

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/kustomize/api/types"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
)

// inflater renders the helmCharts of kustomizations. It implements folder.Helm.
type inflater struct {
	*pipeline
	renderer Renderer
	hash     func([]byte) string
	// known holds the outputs of earlier renders, by the digest of their inputs. Reusing an output preserves its
	// random values. Without this reuse, every reconcile would render the chart again and rotate passwords.
	known map[string]string
}

// Pull downloads a chart.
func (inf *inflater) Pull(ctx context.Context, repo, name, version string) (folder.ChartFiles, error) {
	chart, err := inf.in.fetchDependency(ctx, inf.fetcher, &addons.HelmSource{Repo: repo, Chart: name, Version: version})
	if err != nil {
		return nil, adviseVendoring(err)
	}
	unpacked, err := render.Archive(chart.Archive)
	if err != nil {
		return nil, err
	}
	return unpacked.Files(), nil
}

// Template renders a chart as `helm template` does, for the cluster's version and APIs.
func (inf *inflater) Template(ctx context.Context, files folder.ChartFiles, values [][]byte, options types.HelmChart) ([]manifest.Object, error) {
	chart, err := pack(ctx, inf.fetcher, inf.in, files)
	if err != nil {
		return nil, err
	}

	req, err := inf.request(ctx, values, options)
	if err != nil {
		return nil, err
	}
	id, err := json.Marshal([]any{chart.content, req.Values, options})
	if err != nil {
		return nil, err
	}
	key := inf.hash(id)
	if inf.inflated == nil {
		inf.inflated = map[string]string{}
	}
	if inf.inflated[key] = cmp.Or(inf.inflated[key], inf.known[key]); inf.inflated[key] == "" {
		set, _, _, err := inf.renderer.Chart(ctx, chart.Archive, req)
		if err != nil {
			return nil, err
		}

		if err := inf.markRandomKeys(ctx, set, chart, req); err != nil {
			return nil, err
		}

		encoded, err := manifest.Encode(manifest.Set{Objects: templateOutput(set, options)})
		if err != nil {
			return nil, err
		}
		inf.inflated[key] = string(encoded)
	}
	set, err := manifest.Decode([]byte(inf.inflated[key]))

	for _, o := range set.Objects {
		for key := range strings.FieldsFuncSeq(o.Generated, func(r rune) bool { return r == ',' }) {
			inf.generated = append(inf.generated, string(dataOf(o)[key]))
		}
	}

	return set.Objects, err
}

// markRandomKeys sets Generated in the Secrets of a chart's output, by comparing it with a second one. It leaves out
// certificates and their keys, which are meant to be renewed.
func (inf *inflater) markRandomKeys(ctx context.Context, set manifest.Set, chart Package, req render.Request) error {
	if req.Replay != nil || !slices.ContainsFunc(objectsAndHooks(set), isSecret) {
		return nil
	}

	again, _, _, err := inf.renderer.Chart(ctx, chart.Archive, req)
	if err != nil {
		return err
	}

	others := counterparts(objectsAndHooks(set), again)

	for i, o := range pointers(set) {
		if !isSecret(*o) {
			continue
		}

		data := dataOf(*o)
		other := dataOf(manifest.Object{Unstructured: &unstructured.Unstructured{Object: others[i]}})
		hasCertificate := slices.ContainsFunc(slices.Collect(maps.Values(data)), func(v []byte) bool { return bytes.HasPrefix(v, []byte("-----BEGIN CERTIFICATE")) })

		o.Generated = keysWhere(data, func(key string) bool {
			return !bytes.Equal(data[key], other[key]) && (!hasCertificate || !bytes.HasPrefix(data[key], []byte("-----BEGIN ")))
		})
	}

	return nil
}

// markInflatedSecrets sets Generated in the folder's Secrets that come from helmCharts. A kustomization drops that field, and
// may rename the Secrets, so they are found by their values.
func (p *pipeline) markInflatedSecrets() {
	for i, o := range p.folder.Objects {
		if len(p.generated) > 0 && isSecret(o) {
			data := dataOf(o)
			p.folder.Objects[i].Generated = keysWhere(data, func(key string) bool { return slices.Contains(p.generated, string(data[key])) })
		}
	}
}

// keysWhere returns the matching keys of a Secret in the format of manifest.Object.Generated.
func keysWhere(data map[string][]byte, matches func(key string) bool) string {
	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(data)), func(key string) bool { return !matches(key) }), ",")
}

func (inf *inflater) request(ctx context.Context, values [][]byte, options types.HelmChart) (render.Request, error) {
	if strings.Contains(options.NameTemplate, "{{") {
		return render.Request{}, errors.New("a nameTemplate that contains {{ }} is not supported: set releaseName")
	}
	req := inf.in.renderRequest(&inf.spec, cmp.Or(options.NameTemplate, options.ReleaseName, "release-name"), nil)
	// As in kustomize, the entry is rendered like `helm template` of Helm 3, in its own namespace.
	req.Namespace = cmp.Or(options.Namespace, "default")
	req.AllHooks, req.Helm3Values = true, true
	req.Hash = inf.hash
	req.Replay = inf.replay
	req.APIVersions = slices.Concat(req.APIVersions, options.ApiVersions)
	if options.KubeVersion != "" {
		req.KubeVersion = "v" + strings.TrimPrefix(options.KubeVersion, "v")
	}

	var named []render.NamedText
	for i, text := range values {
		named = append(named, render.NamedText{Name: fmt.Sprint("values file ", i+1), Text: text})
	}

	if err := render.TryTogether(ctx, named...); err != nil {
		return req, err
	}

	for i, text := range values {
		file, err := render.HelmValues(text)
		if err != nil { // the error is dropped because it may quote a secret
			return req, fmt.Errorf("values file %d is not a valid YAML map", i+1)
		}

		if _, ignored := render.ValuesDocuments(text, false); ignored {
			inf.warn("values file %d of the helmCharts entry %s has several YAML documents, and only the first is read: merge them", i+1, options.Name)
		}
		req.Values = render.Merge(req.Values, file)
	}
	return req, nil
}

// templateOutput returns the objects that `helm template` would print. It honors the options that correspond to
// Helm's flags --include-crds, --no-hooks and --skip-tests.
func templateOutput(set manifest.Set, options types.HelmChart) []manifest.Object {
	objects := slices.DeleteFunc(set.Objects, func(o manifest.Object) bool { return o.CRD && !options.IncludeCRDs })
	for _, hook := range set.Hooks {
		if isTest := len(hook.Events) == 0; !options.SkipHooks && (!isTest || !options.SkipTests) {
			objects = append(objects, hook.Object)
		}
	}
	return objects
}

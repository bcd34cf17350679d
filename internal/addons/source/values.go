package source

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fetch"
)

// maxValuesFiles bounds the total size of spec.valuesFiles, in bytes.
const maxValuesFiles = 16 << 20

const noPatterns = "patterns are not supported, so list each file"

// mergeValues sets p.values by merging these fields of the spec, from lowest to highest precedence: `valuesFiles`,
// `valuesFrom` entries without a targetPath, `values`, `valuesFrom` entries with a targetPath, and `parameters`.
func (p *pipeline) mergeValues(ctx context.Context) error {
	spec := &p.spec
	if p.chart == nil {
		if spec.Values != "" || len(spec.ValuesFrom)+len(spec.ValuesFiles)+len(spec.Parameters) > 0 {
			dir, _ := spec.Source.Folder()
			return fetch.Permanent("values, valuesFrom, valuesFiles and parameters require a Helm chart, and %s is not one; use patches instead", dir)
		}
		return nil
	}
	files, err := p.valuesFiles(ctx)
	if err != nil {
		return err
	}

	references := p.withOwnTexts(p.in.texts)
	inline := []valuesText{{from: "spec.values", text: []byte(spec.Values)}}

	if err := tryValues(ctx, slices.Concat(inline, files, references)); err != nil {
		return err
	}

	referenced, err := p.valuesFrom(references)
	if err != nil {
		return err
	}
	err = p.mergeTexts(slices.Concat(files, referenced))
	for i := 0; err == nil && i < len(spec.Parameters); i++ {
		err = p.setParameter(ctx, i)
	}
	if err != nil {
		return fetch.Permanent("%w", err)
	}
	return nil
}

// tryValues returns an error if the texts together exceed the limits of YAML. A text with a targetPath is not YAML.
func tryValues(ctx context.Context, texts []valuesText) error {
	var named []render.NamedText

	for _, t := range texts {
		if t.targetPath == "" {
			named = append(named, render.NamedText{Name: t.from, Text: t.text})
		}
	}

	return render.TryTogether(ctx, named...)
}

func (p *pipeline) valuesFiles(ctx context.Context) (texts []valuesText, _ error) {
	size := 0
	for i, name := range p.spec.ValuesFiles {
		data, err := p.valuesFile(ctx, name)
		isPattern := errors.Is(err, fs.ErrNotExist) && strings.Contains(name, "*")

		switch size += len(data); {
		case isPattern && p.spec.IgnoreMissingValuesFiles:
			p.warn("spec.valuesFiles[%d]: %s is skipped: %s", i, name, noPatterns)
		case isPattern:
			return nil, fetch.Permanent("spec.valuesFiles[%d]: %s does not exist: %s", i, name, noPatterns)
		case errors.Is(err, fs.ErrNotExist) && p.spec.IgnoreMissingValuesFiles:
		case errors.Is(err, fs.ErrNotExist):
			return nil, fetch.Permanent("spec.valuesFiles[%d]: %s does not exist; paths are relative to the top of the repository, or with %q to the chart", i, name, addons.ChartFilePrefix)
		case err != nil:
			return nil, fmt.Errorf("spec.valuesFiles[%d]: %w", i, err)
		case size > maxValuesFiles:
			return nil, fetch.Permanent("spec.valuesFiles are larger than %d MiB", maxValuesFiles>>20)
		default:
			texts = append(texts, valuesText{from: name, text: data})
		}
	}
	return texts, nil
}

func (p *pipeline) valuesFile(ctx context.Context, name string) ([]byte, error) {
	inner, inChart := strings.CutPrefix(name, addons.ChartFilePrefix)
	var data []byte
	var err error
	switch {
	case inChart:
		data, err = chartFile(p.chart.Archive, inner)
	case p.repository == nil:
		err = fetch.Permanent("%s requires source.git", name)
	default:
		data, err = folder.ReadFile(ctx, p.repository, name)
	}
	substitutes := !inChart && len(p.in.variables) > 0
	if err == nil {
		data, err = p.decryptValues(name, data, substitutes)
	}

	if err = cmp.Or(err, folder.RejectStandIns(name, data)); err != nil || inChart {
		return data, err
	}

	text, err := p.substituteYAML(ctx, name, string(data))
	if err != nil {
		return nil, fetch.Permanent("substitute variables in %s: %w", name, err)
	}
	return []byte(strings.ReplaceAll(text, decryptedDollar, "$")), nil
}

func chartFile(archive []byte, name string) ([]byte, error) {
	chart, err := render.Archive(archive)
	if err != nil {
		return nil, err
	}
	data, ok := chart.Files()[path.Clean(name)]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

// withOwnTexts returns the entries of spec.valuesFrom with the texts that a render uses. A Secret or ConfigMap in the
// add-on's folder takes precedence over the cluster's copy, which is not updated until the sync.
func (p *pipeline) withOwnTexts(references []valuesText) (texts []valuesText) {
	for _, t := range references {
		if o, own := p.ownObject(t); own {
			var found bool

			t.text, found = dataOf(o)[t.ref.Key]
			t.missing = nil

			if !found {
				t.missing = &missingError{fmt.Sprintf("%s in the folder has no key %s", o.ID(), t.ref.Key), createOrSkip}
			}
		}

		texts = append(texts, t)
	}

	return texts
}

// valuesFrom registers the secrets in the result of withOwnTexts, and returns the entries that exist.
func (p *pipeline) valuesFrom(references []valuesText) (texts []valuesText, _ error) {
	for _, t := range references {
		if o, own := p.ownObject(t); own {
			if isSecret(o) {
				p.addSecrets(t.secrets()...)
			}
			p.checkOwnValues(o, t)
		} else if t.kind == kindSecret {
			// Store the Secret's values with the render, so that they stay masked even if the Secret changes later.
			p.sensitive = append(p.sensitive, t.secrets()...)
		}
		if t.kind == kindSecret {
			t.text = p.secretValues(t)
		}
		switch {
		case t.missing == nil:
			texts = append(texts, t)
		case p.in.skip != nil:
			p.in.skip("valuesFrom", t.kind, t.ref.Name)
		case !t.ref.Optional:
			return nil, fmt.Errorf("spec.valuesFrom[%d]: %w", t.index, t.missing)
		}
	}
	return texts, nil
}

// checkOwnValues warns about the variables that YAML alters in a values file that the folder's object o holds. That
// file was substituted as part of the object.
func (p *pipeline) checkOwnValues(o manifest.Object, t valuesText) {
	i := slices.IndexFunc(p.folder.Objects, func(other manifest.Object) bool { return other.Unstructured == o.Unstructured })
	if p.unsubstituted == nil || t.targetPath != "" {
		return
	}
	if before := string(dataOf(p.unsubstituted[i])[t.ref.Key]); before != string(t.text) {
		p.checkReferences(t.from, p.mark(before), string(t.text))
	}
}

func (p *pipeline) ownObject(t valuesText) (manifest.Object, bool) {
	var generated manifest.Object
	for _, o := range p.folder.Objects {
		switch {
		case o.GetKind() != t.kind || cmp.Or(o.GetNamespace(), p.spec.Namespace) != t.ref.Namespace:
		case o.GetName() == t.ref.Name:
			return o, true
		case mask.GeneratedSuffix.ReplaceAllString(o.GetName(), "") == t.ref.Name:
			generated = o
		}
	}
	return generated, generated.Unstructured != nil
}

// dataOf returns the entries of a Secret or ConfigMap.
func dataOf(o manifest.Object) map[string][]byte {
	data := map[string][]byte{}
	for _, field := range []string{"binaryData", "data", "stringData"} {
		entries, _, _ := unstructured.NestedStringMap(o.Object, field)
		for key, value := range entries {
			decoded, err := base64.StdEncoding.DecodeString(value)
			if encoded := field == "binaryData" || field == "data" && isSecret(o); err != nil || !encoded {
				decoded = []byte(value)
			}
			data[key] = decoded
		}
	}
	return data
}

// mergeTexts sets p.values to texts and the inline spec.values, merged in the order that mergeValues describes.
// Its errors do not quote texts, which may be secret.
func (p *pipeline) mergeTexts(texts []valuesText) error {
	var merged map[string]any
	for _, t := range texts {
		if t.targetPath != "" {
			continue
		}
		if t.literal {
			p.warn("spec.valuesFrom[%d]: literal is ignored because there is no targetPath", t.index)
		}
		values, err := p.parseValues(t.from, t.text)
		if err != nil {
			return fmt.Errorf("%s is not a valid YAML map", t.from)
		}
		merged = render.Merge(merged, values)
	}
	values, err := p.parseValues("spec.values", []byte(p.spec.Values))
	if err != nil {
		return fmt.Errorf("spec.values: %w", err)
	}
	p.values = render.Merge(merged, values)
	for _, t := range texts {
		if t.targetPath == "" {
			continue
		}
		if err := p.setTarget(t); err != nil {
			return err
		}
	}
	return nil
}

// parseValues parses the documents of a values file that the add-on's Helm version reads, and warns if there are
// others. The error may quote the text.
func (p *pipelineOutput) parseValues(from string, text []byte) (merged map[string]any, _ error) {
	documents, ignored := render.ValuesDocuments(text, p.helm4)
	for _, document := range documents {
		values, err := render.Values(document)
		if err != nil {
			return nil, err
		}
		merged = render.Merge(merged, values)
	}
	if ignored {
		p.warn(render.IgnoredDocumentsFormat, from)
	}
	return merged, nil
}

package source

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/strvals"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/activities/addon/folder"
	"example.com/fairlead/activities/addon/internal/standin"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
	"example.com/fairlead/activities/fetch"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// maxValuesFiles bounds the total size of spec.valuesFiles, in bytes.
const maxValuesFiles = 16 << 20

// generatedSuffix matches the hash that kustomize appends to a generated name.
var generatedSuffix = regexp.MustCompile(`-[245-9bcdfghkmt]{10}$`)

// mergeValues sets p.values by merging these fields of the spec, from lowest to highest precedence: `valuesFiles`,
// `valuesFrom` entries without a targetPath, `values`, `valuesFrom` entries with a targetPath, and `parameters`.
func (p *pipeline) mergeValues(ctx context.Context) error {
	spec := &p.spec
	if p.chart == nil {
		if spec.Values != "" || len(spec.ValuesFrom)+len(spec.ValuesFiles)+len(spec.Parameters) > 0 {
			return fetch.Permanent("values, valuesFrom, valuesFiles and parameters require a Helm chart, and %s is not one; use patches instead", spec.Source.Git.Path)
		}
		return nil
	}
	files, err := p.valuesFiles(ctx)
	if err != nil {
		return err
	}
	referenced, err := p.valuesFrom()
	if err != nil {
		return err
	}
	if p.values, err = mergeTexts(slices.Concat(files, referenced), spec.Values); err != nil {
		return fetch.Permanent("%w", err)
	}
	for i, v := range spec.Parameters {
		if setValue(p.values, v.Name, v.Value, v.ForceString) != nil {
			return fetch.Permanent("spec.parameters[%d]: cannot set %s: check its syntax, and the types of its parents", i, v.Name)
		}
	}
	return nil
}

func (p *pipeline) valuesFiles(ctx context.Context) (texts []valuesText, _ error) {
	size := 0
	for i, name := range p.spec.ValuesFiles {
		data, err := p.valuesFile(ctx, name)
		switch size += len(data); {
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
	if err == nil {
		data, _, err = p.decrypt(name, data)
	}
	if err = cmp.Or(err, standin.CheckFile(name, data)); err != nil || inChart {
		return data, err
	}
	text, err := p.expand(string(data))
	if err != nil {
		return nil, fetch.Permanent("substitute variables in %s: %w", name, err)
	}
	return []byte(text), nil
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

// valuesFrom resolves the entries of spec.valuesFrom. A Secret or ConfigMap in the add-on's folder takes
// precedence over the cluster's copy, which is not updated until the sync.
func (p *pipeline) valuesFrom() (texts []valuesText, _ error) {
	for _, t := range p.in.texts {
		if o, own := p.ownObject(t); own {
			var found bool
			t.text, found = dataOf(o)[t.ref.Key]
			if t.missing = nil; !found {
				t.missing = &missingError{fmt.Sprintf("%s in the folder has no key %s", o.ID(), t.ref.Key), createOrSkip}
			}
			if isSecret(o) {
				p.addSecrets(t.secrets()...)
			}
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

func (p *pipeline) ownObject(t valuesText) (manifest.Object, bool) {
	var generated manifest.Object
	for _, o := range p.folder.Objects {
		switch {
		case o.GetKind() != t.kind || cmp.Or(o.GetNamespace(), p.spec.Namespace) != t.ref.Namespace:
		case o.GetName() == t.ref.Name:
			return o, true
		case generatedSuffix.ReplaceAllString(o.GetName(), "") == t.ref.Name:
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

// mergeTexts merges texts and the inline spec.values in the order that mergeValues describes. Its errors do not
// quote texts, which may be secret.
func mergeTexts(texts []valuesText, inline string) (map[string]any, error) {
	merged := map[string]any{}
	for _, t := range texts {
		if t.targetPath != "" {
			continue
		}
		values, err := render.Values(t.text)
		if err != nil {
			return nil, fmt.Errorf("%s is not a valid YAML map", t.from)
		}
		merged = render.Merge(merged, values)
	}
	values, err := render.Values([]byte(inline))
	if err != nil {
		return nil, fmt.Errorf("spec.values: %w", err)
	}
	merged = render.Merge(merged, values)
	for _, t := range texts {
		if t.targetPath == "" {
			continue
		}
		if value, quoted := unquote(string(t.text)); setValue(merged, t.targetPath, value, quoted) != nil {
			return nil, fmt.Errorf("cannot set %s from %s: check its syntax, and the types of its parents", t.targetPath, t.from)
		}
	}
	return merged, nil
}

// unquote removes the quotes around a value, and reports whether there were any. As in Flux, a quoted value is
// always a string.
func unquote(value string) (_ string, quoted bool) {
	if len(value) >= 2 && value[0] == value[len(value)-1] && strings.Contains(`"'`, value[:1]) {
		return strings.Trim(value, `"'`), true
	}
	return value, false
}

// escapeOrComma matches an escape sequence or an unescaped comma.
var escapeOrComma = regexp.MustCompile(`(?s)\\.|,`)

// setValue sets one value as `helm --set` does. As in Argo CD, commas are literal unless the value is a {list}.
func setValue(values map[string]any, name, value string, asString bool) error {
	if !strings.HasPrefix(value, "{") || !strings.HasSuffix(value, "}") {
		value = escapeOrComma.ReplaceAllStringFunc(value, func(s string) string { return `\` + strings.TrimPrefix(s, `\`) })
	}
	if asString {
		return strvals.ParseIntoString(name+"="+value, values)
	}
	return strvals.ParseInto(name+"="+value, values)
}

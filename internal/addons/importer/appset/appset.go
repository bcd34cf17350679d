// Package appset expands an Argo CD ApplicationSet into Applications, as its controller does. It supports the
// generators that need no external service: list, git, clusters, matrix and merge.
package appset

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"text/template"

	jsonpatch "github.com/evanphx/json-patch/v5"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fileutil"
)

// maxValues limits the parameters and template fields that one ApplicationSet produces, because a matrix multiplies
// them. An Application takes about 50.
const maxValues = 1_000_000

// maxText limits the bytes that the templates of one ApplicationSet write, because each can repeat a long parameter.
const maxText = 16 << 20

// Inputs are what generators read.
type Inputs struct {
	// Repository returns the files of a git repository.
	Repository func(url string) (fs.FS, error)
	// Clusters returns the clusters that have a Secret in Argo CD, or nil if they are unknown. A clusters generator
	// without a selector also yields the local cluster, even if it is not listed here.
	Clusters func() []Cluster
}

// Cluster is a destination that is registered in Argo CD.
type Cluster struct {
	Name, Server        string
	Labels, Annotations map[string]string
}

// params is one set of template parameters.
type params = map[string]any

type spec struct {
	GoTemplate        bool             `json:"goTemplate"`
	GoTemplateOptions []string         `json:"goTemplateOptions"`
	Generators        []map[string]any `json:"generators"`
	Template          map[string]any   `json:"template"`
	TemplatePatch     string           `json:"templatePatch"`
}

type expansion struct {
	spec

	ask isolate.Ask[question, answer]
	// parsed holds the Go templates by their text and options, because parsing one takes far longer than running it.
	parsed map[[2]string]*template.Template

	// values counts toward maxValues, and text toward maxText.
	values, text int
}

// expand runs in the child process, and returns the Applications as compressed lines of JSON. Their maps would take ten
// times the memory of that text, and the reply is copied several times on its way to the parent.
func expand(_ context.Context, set request, ask isolate.Ask[question, answer]) ([]byte, error) {
	e := expansion{ask: ask, parsed: map[[2]string]*template.Template{}}
	if err := convert(set.Spec, &e.spec); err != nil {
		return nil, fmt.Errorf("spec: %w", err)
	}

	var apps bytes.Buffer

	compressor := gzip.NewWriter(&apps)

	for i, generator := range e.Generators {
		all, err := e.generate(generator)
		if err != nil {
			return nil, fmt.Errorf("generator %d: %w", i+1, err)
		}

		fields := render.Merge(e.Template, generatorTemplate(generator))
		for _, p := range all {
			app, err := e.application(set.Namespace, fields, p)
			if err != nil {
				return nil, err
			}

			_, _ = compressor.Write(append(app, '\n')) // a buffer cannot fail
		}
	}

	err := compressor.Close()

	return apps.Bytes(), err
}

// count adds n values, and returns an error once there are too many.
func (e *expansion) count(n int) error {
	e.values += n
	if e.values > maxValues {
		return fmt.Errorf("the ApplicationSet exceeds the limit of %d values in its parameters and Applications; split it", maxValues)
	}

	return nil
}

// generatorTemplate returns the non-empty fields of a generator's template, which override the ApplicationSet's
// template.
func generatorTemplate(generator map[string]any) map[string]any {
	for kind := range generator {
		if fields, found, _ := unstructured.NestedMap(generator, kind, "template"); found {
			return withoutEmpty(fields)
		}
	}
	return nil
}

func withoutEmpty(m map[string]any) map[string]any {
	for key, value := range m {
		if nested, ok := value.(map[string]any); ok {
			withoutEmpty(nested)
		} else if value == nil || value == "" {
			delete(m, key)
		}
	}
	return m
}

func (e *expansion) application(namespace string, fields map[string]any, p params) (json.RawMessage, error) {
	object, err := e.renderMap(fields, p)
	if err != nil {
		return nil, fmt.Errorf("template: %w", err)
	}
	if e.TemplatePatch != "" {
		if object, err = e.patch(object, p); err != nil {
			return nil, fmt.Errorf("templatePatch: %w", err)
		}
	}

	app := &unstructured.Unstructured{Object: object}
	app.SetAPIVersion("argoproj.io/v1alpha1")
	app.SetKind("Application")
	app.SetNamespace(namespace)

	if app.GetName() == "" {
		return nil, errors.New("the template has no metadata.name")
	}

	return json.Marshal(app.Object)
}

// patch applies templatePatch as a JSON merge patch. Argo CD uses a strategic merge patch, which has the same
// effect on an Application's spec, because no list in the spec has a merge key.
func (e *expansion) patch(object map[string]any, p params) (map[string]any, error) {
	text, err := e.renderText(e.TemplatePatch, p)
	if err != nil {
		return nil, err
	}

	patch, err := fileutil.ConfigYAML.Read([]byte(text)).JSON()
	if err != nil || string(patch) == "null" {
		return object, err
	}
	original, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}
	patched, err := jsonpatch.MergePatch(original, patch)
	if err != nil {
		return nil, err
	}
	var out map[string]any
	return out, convert(json.RawMessage(patched), &out)
}

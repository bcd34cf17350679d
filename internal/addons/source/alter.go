package source

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// This file repeats the stages of a render with altered secrets. trace.go compares the results.

// secretUse records how a pipeline and its chart used secrets.
type secretUse struct {
	// alter is applied to every secret input. It is nil for the real render.
	alter *mask.Alteration
	// replay controls the chart's random functions. It is nil for the real render.
	replay *render.Replay
	// hasSecrets is set once a secret of any length was an input.
	hasSecrets bool
	// lookedUp holds the values of the Secrets that the chart looked up by name.
	lookedUp [][]byte
	// public holds texts without plaintext secrets, such as the repository's files before decryption.
	public [][]byte
	// rerun runs the pipeline again from its start. With a replay, it also renders the helmCharts of kustomizations again.
	rerun rerunFunc
	// last is the latest execution of the chart's templates.
	last *execution
}

type rerunFunc func(context.Context, *mask.Alteration, *render.Replay) (*pipelineOutput, error)

// execution is one run of a chart's templates.
type execution struct {
	release storage.Release
	view    *view
}

// rerunner returns the function for secretUse.rerun. Call it before p runs.
func (p *pipeline) rerunner(name string) rerunFunc {
	initial := *p

	return func(ctx context.Context, alter *mask.Alteration, replay *render.Replay) (*pipelineOutput, error) {
		again, in := initial, *p.in
		in.secrets = slices.Clone(in.secrets)
		again.in, again.alter, again.warnings = &in, alter, nil
		again.findings = nil
		again.helm = &inflater{renderer: p.helm.renderer, hash: p.helm.hash, known: p.inflated}

		if replay != nil {
			again.replay = replay
			again.helm.known = nil
		}

		// A chart from git is packed again, because its values.yaml may be encrypted.
		if p.spec.Source.Helm != nil {
			again.chart = p.chart
		}
		err := again.run(ctx, name)
		return &again.pipelineOutput, err
	}
}

// repeat runs the templates as e did, but with the chart, values and options of p.
func (e *execution) repeat(ctx context.Context, p *pipelineOutput) (manifest.Set, error) {
	r := *e.view.rendering
	r.pipelineOutput, r.req.Values, r.req.Helm3Values = p, p.values, !p.helm4
	r.req.Replay = p.replay
	v := r.newView(e.view.base)
	v.assumed = e.view.assumed
	out, _, err := r.execute(ctx, e.release, v)
	return out.Set, err
}

// secretValues notes that an entry of spec.valuesFrom is a Secret, and returns its text for this run.
func (p *pipelineOutput) secretValues(t valuesText) []byte {
	p.hasSecrets = p.hasSecrets || len(t.text) > 0
	if p.alter == nil {
		return t.text
	}
	if t.targetPath != "" {
		value, quoted := t.value()
		if quoted {
			return []byte(`"` + p.alter.Text(value) + `"`)
		}
		return []byte(p.alter.Text(value))
	}
	values, err := p.parseValues(t.from, t.text)
	if err != nil {
		return t.text // mergeTexts reports it
	}
	text, _ := json.Marshal(p.alter.Tree(values)) // on failure the values are empty, which also alters them
	return text
}

// watch wraps a chart's lookup function, to note and alter the Secrets that it returns.
func (u *secretUse) watch(lookup render.Lookup) render.Lookup {
	return func(ctx context.Context, q render.Question) (map[string]any, error) {
		result, err := lookup(ctx, q)
		if err != nil { // the message names a missing permission, and must stay readable
			u.public = append(u.public, fmt.Appendf(nil, "look up %s %s %v", q.APIVersion, q.Kind, err))
		}
		if err != nil || result == nil || q.Kind != kindSecret {
			return result, err
		}
		result = runtime.DeepCopyJSON(result)
		items, _ := result["items"].([]any)
		if q.Name != "" {
			items = []any{result}
			u.lookedUp = append(u.lookedUp, maskable(mask.SecretsOf(&unstructured.Unstructured{Object: result}))...)
		}
		for _, item := range items {
			secret, _ := item.(map[string]any)
			u.hasSecrets = true
			alterSecret(u.alter, secret)
		}
		return result, nil
	}
}

// alterSecret alters a Secret's values in place, and the copy of them that kubectl keeps in an annotation.
func alterSecret(alter *mask.Alteration, secret map[string]any) {
	data, _ := secret["data"].(map[string]any)
	for key, encoded := range data {
		if value, err := base64.StdEncoding.DecodeString(fmt.Sprint(encoded)); err == nil && alter != nil {
			data[key] = base64.StdEncoding.EncodeToString([]byte(alter.Text(string(value))))
		}
	}
	path := []string{"metadata", "annotations", corev1.LastAppliedConfigAnnotation}
	if applied, found, _ := unstructured.NestedString(secret, path...); found {
		_ = unstructured.SetNestedField(secret, alter.Text(applied), path...) // the path exists
	}
}

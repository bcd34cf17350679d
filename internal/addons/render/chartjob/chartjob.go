// Package chartjob runs the templates of a chart as an isolate.Job, whose questions are their lookups.
package chartjob

import (
	"cmp"
	"context"
	"encoding/json"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
)

// Classes are the sentinel errors of package render that a child preserves.
var Classes = []error{render.ErrPanic, render.ErrMissing, render.ErrTooLarge}

var job = isolate.Register(isolate.Job[input, Result, render.Question, isolate.Values]{
	Name: "render the chart", Chart: true, Classes: Classes, Run: run,
})

// Renderer renders packaged charts. Its zero value uses the children that isolate.Enable has configured.
type Renderer struct {
	Pool *isolate.Pool
	// WithText fills Result.Text.
	WithText bool
}

// Result is a rendered chart.
type Result struct {
	Set manifest.Set `json:"-"`
	// Encoded carries Set from the child.
	Encoded json.RawMessage `json:",omitempty"`
	// Answers are the lookups that Set depends on.
	Answers     []render.Answer
	MissingAPIs []string
	Draws       render.Draws `json:",omitempty"`
	// Text is what Helm prints with hooks, and its first BeforeHooks bytes are what it prints without. With an error,
	// Text is set only if the templates ran and their output has an invalid object.
	Text        []byte
	BeforeHooks int
}

// Printed returns what Helm prints.
func (r Result) Printed(withHooks bool) string {
	if withHooks {
		return string(r.Text)
	}

	return string(r.Text[:r.BeforeHooks])
}

// Chart implements source.Renderer.
func (r Renderer) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	digest, err := req.Digest(render.ArchiveDigest(archive))
	if err != nil {
		return manifest.Set{}, nil, render.Digest{}, err
	}

	result, err := r.Render(ctx, archive, req)
	if err != nil {
		return manifest.Set{}, nil, render.Digest{}, err
	}

	if req.Replay != nil {
		req.Replay.Draws = result.Draws
	}

	return result.Set, result.Answers, digest, nil
}

// Render runs the templates. It computes digests in this process, so the child never receives the key of req.Hash.
func (r Renderer) Render(ctx context.Context, archive []byte, req render.Request) (Result, error) {
	answers := map[render.Question]render.Answer{}

	lookup := func(ctx context.Context, q render.Question) (isolate.Values, error) {
		object, err := req.Lookup(ctx, q)
		if err != nil {
			return nil, err
		}

		answered := render.Request{Hash: req.Hash, Lookup: func(context.Context, render.Question) (map[string]any, error) { return object, nil }}
		answers[q], err = answered.Ask(ctx, q)

		return object, err
	}

	in := input{Request: req, Archive: archive, WithText: r.WithText, Values: req.Values, Lookup: req.Lookup != nil}

	result, err := job.CallIn(ctx, r.Pool, job.Name+" for release "+req.Release, in, lookup)
	if err != nil {
		return result, err
	}

	// Only the child knows which lookups count, because it discards some renders of values with large integers.
	for i, a := range result.Answers {
		result.Answers[i] = answers[a.Question]
	}

	result.Set, err = manifest.Decode(result.Encoded)
	result.Encoded = nil

	return result, err
}

type input struct {
	render.Request

	Archive  []byte
	WithText bool
	// These hide the fields of Request that JSON would change or cannot hold.
	Values isolate.Values
	Lookup bool
	Hash   isolate.None
}

func run(ctx context.Context, in input, ask isolate.Ask[render.Question, isolate.Values]) (Result, error) {
	chart, err := render.Archive(in.Archive)
	if err != nil {
		return Result{}, err
	}

	in.Request.Values = in.Values

	if in.Lookup {
		in.Request.Lookup = func(_ context.Context, q render.Question) (map[string]any, error) { return ask(q) }
		in.Request.Hash = func([]byte) string { return "" }
	}

	rendered, err := render.Chart(ctx, chart, in.Request)
	if err != nil {
		return Result{}, err
	}

	result := Result{Answers: rendered.Answers, MissingAPIs: rendered.MissingAPIs, Draws: rendered.Draws}
	if in.WithText {
		result.Text = []byte(rendered.Text(true))
		result.BeforeHooks = len(rendered.Text(false))
	}

	set, invalid := rendered.Set()
	result.Encoded, err = manifest.Encode(set)

	return result, cmp.Or(invalid, err)
}

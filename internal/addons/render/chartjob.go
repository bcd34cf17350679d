package render

import (
	"cmp"
	"context"
	"encoding/json"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
)

// This file runs the templates of a chart as an isolate.Job, whose questions are their lookups.

// ErrorClasses are the sentinel errors that a child preserves.
var ErrorClasses = []error{ErrPanic, ErrMissing, ErrTooLarge}

var chartJob = isolate.Register(isolate.Job[input, IsolatedResult, Question, isolate.Values]{
	Name: "render the chart", Chart: true, Classes: ErrorClasses, Run: run,
})

// IsolatedRenderer renders packaged charts. Its zero value uses the children that isolate.Enable has configured.
type IsolatedRenderer struct {
	Pool *isolate.Pool
	// WithText fills IsolatedResult.Text.
	WithText bool
	// Dir, if set, is a chart's directory, which the child loads instead of an archive. See Directory.
	Dir string
}

// IsolatedResult is a rendered chart.
type IsolatedResult struct {
	Set manifest.Set `json:"-"`
	// Encoded carries Set from the child.
	Encoded json.RawMessage `json:",omitempty"`
	// Answers are the lookups that Set depends on.
	Answers     []Answer
	MissingAPIs []string
	Draws       Draws `json:",omitempty"`
	// Text is what Helm prints with hooks, and its first BeforeHooks bytes are what it prints without. With an error,
	// Text is set only if the templates ran and their output has an invalid object.
	Text        []byte
	BeforeHooks int
}

// Printed returns what Helm prints.
func (r IsolatedResult) Printed(withHooks bool) string {
	if withHooks {
		return string(r.Text)
	}

	return string(r.Text[:r.BeforeHooks])
}

// Chart implements source.Renderer.
func (r IsolatedRenderer) Chart(ctx context.Context, archive []byte, req Request) (manifest.Set, []Answer, Digest, error) {
	digest, err := req.Digest(ArchiveDigest(archive))
	if err != nil {
		return manifest.Set{}, nil, Digest{}, err
	}

	result, err := r.Render(ctx, archive, req)
	if err != nil {
		return manifest.Set{}, nil, Digest{}, err
	}

	return result.Set, result.Answers, digest, nil
}

// Render runs the templates. It computes digests in this process, so the child never receives the key of req.Hash.
func (r IsolatedRenderer) Render(ctx context.Context, archive []byte, req Request) (IsolatedResult, error) {
	answers := map[Question]Answer{}

	lookup := func(ctx context.Context, q Question) (isolate.Values, error) {
		object, err := req.Lookup(ctx, q)
		if err != nil {
			return nil, err
		}

		answered := Request{Hash: req.Hash, Lookup: func(context.Context, Question) (map[string]any, error) { return object, nil }}
		answers[q], err = answered.Ask(ctx, q)

		return object, err
	}

	in := input{Request: req, Archive: archive, Dir: r.Dir, WithText: r.WithText, Values: req.Values, Lookup: req.Lookup != nil}

	result, err := chartJob.CallIn(ctx, r.Pool, chartJob.Name+" for release "+req.Release, in, lookup)
	if err != nil {
		return result, err
	}

	if req.Replay != nil {
		req.Replay.Draws = result.Draws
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
	Request

	Archive  []byte
	Dir      string
	WithText bool
	// These hide the fields of Request that JSON would change or cannot hold.
	Values isolate.Values
	Lookup bool
	Hash   isolate.None
}

func (in input) load() (*Source, error) {
	if in.Dir != "" {
		return Directory(in.Dir)
	}

	return Archive(in.Archive)
}

func run(ctx context.Context, in input, ask isolate.Ask[Question, isolate.Values]) (IsolatedResult, error) {
	chart, err := in.load()
	if err != nil {
		return IsolatedResult{}, err
	}

	in.Request.Values = in.Values

	if in.Lookup {
		in.Request.Lookup = func(_ context.Context, q Question) (map[string]any, error) { return ask(q) }
		in.Request.Hash = func([]byte) string { return "" }
	}

	rendered, err := Chart(ctx, chart, in.Request)
	if err != nil {
		return IsolatedResult{}, err
	}

	result := IsolatedResult{Answers: rendered.Answers, MissingAPIs: rendered.MissingAPIs, Draws: rendered.Draws}
	if in.WithText {
		result.Text = []byte(rendered.Text(true))
		result.BeforeHooks = len(rendered.Text(false))
	}

	set, invalid := rendered.Set()
	result.Encoded, err = manifest.Encode(set)

	return result, cmp.Or(invalid, err)
}

package child

import (
	"context"
	"fmt"

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
	"example.com/fairlead/internal/addons/isolate"
)

// exchange holds the parent's state for one render in a child process.
type exchange struct {
	process *isolate.Process
	req     render.Request
	// answers records the lookup results that were sent to the child.
	answers map[render.Question]render.Answer
	reply   *reply
	set     []byte
}

// render sends the request, and serves the child's lookups until it replies.
func (e *exchange) render(ctx context.Context, archive []byte) error {
	e.answers = map[render.Question]render.Answer{}

	err := send(e.process, message{Body: archive, Request: &request{
		Release: e.req.Release, Namespace: e.req.Namespace, Values: e.req.Values, OwnAPIs: e.req.OwnAPIs, Secrets: e.req.Secrets,
		KubeVersion: e.req.KubeVersion, APIVersions: e.req.APIVersions, Lookup: e.req.Lookup != nil, AllHooks: e.req.AllHooks,
		Revision: e.req.Revision, Upgrade: e.req.Upgrade, SkipSchemaValidation: e.req.SkipSchemaValidation, HelmVersion: e.req.HelmVersion,
		Helm3Values: e.req.Helm3Values,
	}})
	for err == nil && e.reply == nil {
		err = e.step(ctx)
	}
	return err
}

func (e *exchange) step(ctx context.Context) error {
	m, err := receive(e.process)
	switch {
	case err != nil:
		return err
	case m.Question != nil && e.req.Lookup != nil:
		return send(e.process, message{Answer: e.answer(ctx, *m.Question)})
	case m.Reply != nil:
		e.reply, e.set = m.Reply, m.Body
		return nil
	}
	return errUnexpected
}

// answer performs a lookup for a template. A lookup error makes the template fail.
func (e *exchange) answer(ctx context.Context, q render.Question) *answer {
	e.process.Waiting.Store(true)
	defer e.process.Waiting.Store(false)

	object, err := e.req.Lookup(ctx, q)
	if err != nil {
		return &answer{Error: err.Error()}
	}
	answered := render.Request{Hash: e.req.Hash, Lookup: func(context.Context, render.Question) (map[string]any, error) { return object, nil }}
	if e.answers[q], err = answered.Ask(ctx, q); err != nil {
		return &answer{Error: err.Error()}
	}
	return &answer{Object: object}
}

// result decodes the child's reply into the rendered objects and the lookup results that they depend on.
//
// It returns only the lookups in e.reply.Asked, although e.answers may hold more. The extra lookups come from
// discarded renders: the child may render a chart several times if its values contain large integers.
func (e *exchange) result() (manifest.Set, []render.Answer, error) {
	if e.reply.Error != "" {
		return manifest.Set{}, nil, errorOf(e.reply)
	}
	set, err := manifest.Decode(e.set)
	if err != nil {
		return manifest.Set{}, nil, err
	}
	var answers []render.Answer
	for _, q := range e.reply.Asked {
		a, ok := e.answers[q]
		if !ok {
			return manifest.Set{}, nil, fmt.Errorf("render the chart for release %s: %w", e.req.Release, errUnexpected)
		}
		answers = append(answers, a)
	}
	return set, answers, nil
}

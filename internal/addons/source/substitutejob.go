package source

import (
	"context"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/pkg/fetch"
)

// substituteJob substitutes variables. Expressions such as ${A//x/${A}} can be nested, and multiply a text each time.
// The child asks its parent about each secret that it uses; see pipeline.useSecret.
var substituteJob = isolate.Register(isolate.Job[substituteInput, substituteOutput, []byte, []byte]{
	Name: "evaluate spec.substitute", Run: runSubstitution,
})

// substitution holds the objects or the text to substitute variables in.
type substitution struct {
	Set  jsonSet
	Text []byte
	// Place names Text in warnings.
	Place  string
	IsYAML bool
}

// substituteInput adds the fields of pipeline that substitution reads, and substituteOutput those that it writes.
type substituteInput struct {
	substitution

	Variables          map[string]variable
	Strict             *bool
	Incomplete, Legacy bool
	Decrypted          map[string][]byte
	Substituted        int
}

type substituteOutput struct {
	substitution

	Warnings    []string
	Findings    []harmgate.Finding
	Substituted int
	// Read is pipeline.variablesRead.
	Read []string
}

// substituteYAML substitutes variables in a YAML text, which place names.
func (p *pipeline) substituteYAML(ctx context.Context, place, text string) (string, error) {
	return p.substituteText(ctx, substitution{Place: place, Text: []byte(text), IsYAML: true})
}

// substitutePlain substitutes variables in a single value, which place names.
func (p *pipeline) substitutePlain(ctx context.Context, place, text string) (string, error) {
	return p.substituteText(ctx, substitution{Place: place, Text: []byte(text)})
}

func (p *pipeline) substituteText(ctx context.Context, s substitution) (string, error) {
	text := string(s.Text)

	if len(p.in.variables) == 0 || !strings.Contains(text, "$") {
		p.reportUnsubstituted(s.Place, text)

		return text, nil
	}

	out, err := p.substituteIn(ctx, s)

	return string(out.Text), err
}

func (p *pipeline) substituteIn(ctx context.Context, s substitution) (substitution, error) {
	out, err := substituteJob.Call(ctx, substituteInput{
		substitution: s, Variables: p.in.variables, Strict: p.spec.Substitute.Strict, Incomplete: p.in.incomplete, Legacy: p.in.legacy,
		Decrypted: p.decrypted, Substituted: p.substituted,
	}, p.useSecret)
	p.substituted = out.Substituted
	p.findings = harmgate.Add(p.findings, out.Findings...)
	p.readVariables(out.Read...)

	for _, warning := range out.Warnings {
		p.warn("%s", warning)
	}

	return out.substitution, err
}

// useSecret records that a secret variable is substituted, and returns its value for this run.
func (p *pipeline) useSecret(value []byte) ([]byte, error) {
	if p.useSecretInParent != nil {
		return p.useSecretInParent(value)
	}

	p.sensitive = append(p.sensitive, value)
	p.hasSecrets = true

	return []byte(p.alter.Text(string(value))), nil
}

func runSubstitution(_ context.Context, in substituteInput, ask isolate.Ask[[]byte, []byte]) (_ substituteOutput, err error) {
	p := &pipeline{
		pipelineOutput: pipelineOutput{spec: addons.AddonSpec{Substitute: &addons.Substitute{Strict: in.Strict}}},
		in:             &inputs{variables: in.Variables, incomplete: in.Incomplete, ruleSet: ruleSet{legacy: in.Legacy}},
		decrypted:      in.Decrypted, substituted: in.Substituted, useSecretInParent: ask,
	}

	for i, o := range in.Set.Objects {
		in.Set.Objects[i], err = p.expandObject(o)
		if err != nil {
			return substituteOutput{Warnings: p.warnings}, fetch.Permanent("substitute variables in %s: %w", o.ID(), err)
		}
	}

	text := string(in.Text)
	if in.IsYAML {
		text, err = p.expandYAML(in.Place, text, true)
	} else {
		text, err = p.expand(in.Place, text)
	}

	return substituteOutput{
		substitution: substitution{Set: in.Set, Text: []byte(text)},
		Warnings:     p.warnings, Findings: p.findings, Substituted: p.substituted, Read: p.variablesRead.UnsortedList(),
	}, err
}

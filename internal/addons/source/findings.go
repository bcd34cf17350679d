package source

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/storage"
)

// This file collects the harm in a render's inputs, and records it in the render.

var (
	// listIndex matches a position in a list, which an unrelated edit can change.
	listIndex = regexp.MustCompile(`\[\d+\]`)
	// plainVariable matches a ${NAME} that has no default.
	plainVariable = regexp.MustCompile(`^\$\{[_A-Za-z]\w*\}$`)
)

// reportAltered reports a value that does not arrive unchanged at place.
func (p *pipelineOutput) reportAltered(place, format string, args ...any) {
	p.warn(format, args...)
	p.addFinding(harmgate.AlteredValue, place, fmt.Sprintf(format, args...))
}

// reportUndefined reports a variable in place that has no value and no default. outcome says what happens to it.
func (p *pipelineOutput) reportUndefined(place, name, outcome string) {
	p.warn("variable %q is not defined and %s; write $${…} to keep it", name, outcome)

	if strict := p.spec.Substitute.Strict; strict == nil || *strict {
		p.addFinding(harmgate.UndefinedVariable, place+", ${"+name+"}", fmt.Sprintf(
			"%s: variable %s is not defined and %s: define it, give it a default, write $${%[2]s} for the text, or set substitute.strict: false", place, name, outcome))
	}
}

func (p *pipelineOutput) addFinding(kind harmgate.Kind, place, message string) {
	p.findings = harmgate.Add(p.findings, harmgate.Finding{Kind: kind, Place: listIndex.ReplaceAllString(place, "[]"), Message: message})
}

// reportUnsubstitutedInputs applies reportUnsubstituted to the inputs that pipeline.substitute would have changed.
func (p *pipeline) reportUnsubstitutedInputs() {
	if !p.lacksVariables() {
		return
	}

	for _, o := range slices.DeleteFunc(slices.Clone(p.folder.Objects), substitutionDisabled) {
		mapStrings(o.Object, "", func(_, text string) string {
			p.reportUnsubstituted(objectPlace+o.ID().String(), text)

			return text
		})
	}

	p.reportUnsubstituted("spec.values", p.spec.Values)

	for i, patch := range p.spec.Patches {
		p.reportUnsubstituted(fmt.Sprintf("spec.patches[%d]", i), patch.Patch)
	}

	for _, image := range p.spec.Images {
		p.reportUnsubstituted("image "+image.Name, image.NewName+" "+image.NewTag)
	}
}

// reportUnsubstituted reports the variables in a text if substitute.from yields none at all, as when a ConfigMap loses its
// last key. As in Flux, nothing is substituted then.
func (p *pipeline) reportUnsubstituted(place, text string) {
	if !p.lacksVariables() {
		return
	}

	for _, part := range splitReferences(text) {
		if plainVariable.MatchString(part) {
			p.reportUndefined(place, strings.Trim(part, "${}"), "remains as text")
		}
	}
}

func (p *pipeline) lacksVariables() bool {
	return len(p.in.variables) == 0 && p.spec.Substitute != nil && len(p.spec.Substitute.From) > 0 && !p.in.incomplete
}

// recordFindings sets the findings and the patch uses of r, which was made from p or reused. A reused render must be stored
// again if they have changed, or if an earlier version of Fairlead did not record them.
func (s *Sources) recordFindings(a *addons.Addon, p *pipelineOutput, r *Rendered, known []storage.Render) {
	// A render whose patches could not be applied again retains the record that it has.
	if r.PatchUses == nil && len(a.Spec.Patches) > 0 {
		return
	}

	uses := s.judgePatches(a, p, r.Render, known)
	findings := slices.Concat(p.findings, harmgate.PatchFindings(uses))
	sameUse := func(a, b harmgate.PatchUse) bool { return reflect.DeepEqual(a, b) }

	if r.Known >= 0 && slices.Equal(r.Findings, findings) && slices.EqualFunc(known[r.Known].PatchUses, uses, sameUse) {
		r.PatchUses = known[r.Known].PatchUses

		return
	}

	r.Findings = findings
	r.PatchUses = uses
	r.Patches = nil
	r.Known = -1
}

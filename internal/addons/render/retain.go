package render

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// RandomField is a text field that differs between a real render and the one with stand-ins.
type RandomField struct {
	// Pattern is the field in the render with stand-ins.
	Pattern string
	// Running is the field's current value, and is empty if the field is new. RunningPattern is the pattern of the render that
	// produced it, and is empty if that is unknown.
	Running, RunningPattern string
	// Edited is set if the cluster has another value than the previous render.
	Edited bool
	// Retain is set if the generated parts of the field must not change.
	Retain bool
}

// Retention holds the running values of a render's draws.
type Retention struct {
	draws  Draws
	values map[string]string
	// renewed has the certificates and keys that are meant to be new.
	renewed map[string]bool
}

// Retain finds the running values of the draws. fields must have all the random fields of the render.
func Retain(draws Draws, fields []RandomField, renewCertificates bool) Retention {
	r := Retention{draws: draws, values: map[string]string{}, renewed: map[string]bool{}}

	for token, draw := range draws {
		if renewCertificates && strings.HasPrefix(draw.Function, "gen") && draw.Function != "genPrivateKey" {
			for _, source := range draws.lineage(token) {
				r.renewed[source] = strings.HasPrefix(draws[source].Function, "gen")
			}
		}
	}

	// A password is needed, wherever it is, if its hash is retained.
	needed := sets.New[string]()

	var visible []string

	for _, f := range fields {
		tokens := standIn.FindAllString(reveal(f.Pattern), -1)
		visible = append(visible, tokens...)

		if f.Retain {
			needed.Insert(draws.lineage(tokens...)...)
		}
	}

	// If the copies of a value disagree, the most direct one counts: a password rather than a URL with it.
	for _, f := range slices.SortedStableFunc(slices.Values(fields), moreDirect) {
		running, _ := r.runningParts(f)

		for token, value := range running {
			if r.values[token] == "" && needed.Has(token) && !r.isRenewed(token) {
				r.values[token] = value
			}
		}
	}

	r.dropInconsistent(visible)
	r.retainHashes(fields)
	r.retainChecksums(fields, needed)

	return r
}

// Values returns the value of Replay.Values.
func (r Retention) Values() map[string]map[string]string {
	values := map[string]map[string]string{}

	for token, value := range r.values {
		draw := r.draws[token]
		if values[draw.Site] == nil {
			values[draw.Site] = map[string]string{}
		}

		values[draw.Site][draw.Call] = value
	}

	return values
}

// Lost reports whether result, which is the field in the replayed render, replaces a generated part of the running value.
func (r Retention) Lost(f RandomField, result string) bool {
	if !f.Retain || f.Running == "" || result == f.Running || result == f.Pattern {
		return false
	}

	parts := r.draws.parts(f.Pattern, result, sameInputsAndTime)
	running, replaced := r.runningParts(f)

	isReplaced := func(p part) bool {
		switch {
		case r.isRenewed(p.token), r.isComputed(p.token):
			return false
		case running[p.token] != "":
			return running[p.token] != p.value
		case f.RunningPattern == "":
			return r.values[p.token] == ""
		}

		return replaced[p.token]
	}

	// A field without parts is random in a way that the stand-ins do not show.
	return len(parts) == 0 || slices.ContainsFunc(parts, func(p part) bool { return isReplaced(p) && !r.isRehashed(f, p) })
}

func moreDirect(a, b RandomField) int {
	switch {
	case a.Retain && !b.Retain:
		return -1
	case b.Retain && !a.Retain:
		return 1
	}

	return cmp.Compare(len(reveal(a.Pattern)), len(reveal(b.Pattern)))
}

// runningParts returns the running value of each stand-in of f that has one. If the running pattern is known, a value counts
// only if it has the same recipe, and replaced has the stand-ins that take the place of some other value.
func (r Retention) runningParts(f RandomField) (running map[string]string, replaced map[string]bool) {
	running = map[string]string{}
	parts := r.draws.parts(f.Pattern, f.Running, otherInputs)

	if f.RunningPattern == "" {
		for _, p := range parts {
			running[p.token] = cmp.Or(running[p.token], p.value)
		}

		return running, nil
	}

	// In a file with several passwords of one recipe, their positions tell them apart.
	old := indexParts(r.draws.parts(f.RunningPattern, f.Running, sameInputs))
	unmatched := indexParts(parts)

	for level := range contextLevels {
		for _, p := range parts {
			where := p.position(level)

			if match := old.only(where); match.value != "" && unmatched.only(where).token == p.token {
				running[p.token] = match.value
				old.remove(match.token)
				unmatched.remove(p.token)
			}
		}
	}

	// A remaining part is an addition only if it has a label of its own, and no old part remains.
	replaced = map[string]bool{}
	before := indexText(cmp.Or(decode(f.RunningPattern), f.RunningPattern))
	after := indexText(cmp.Or(decode(f.Pattern), f.Pattern))
	isNewLabel := map[string]bool{"": false}

	for _, p := range parts {
		if running[p.token] != "" {
			continue
		}

		label := p.contexts[wordLevel]
		if _, known := isNewLabel[label]; !known {
			isNewLabel[label] = before.count(label, math.MaxInt) < after.count(label, math.MaxInt)
		}

		replaced[p.token] = len(old.positions) > 0 || !isNewLabel[label]
	}

	return running, replaced
}

// dropInconsistent forgets the values that the chart must compute again. visible has the stand-ins in the output.
func (r Retention) dropInconsistent(visible []string) {
	maps.DeleteFunc(r.values, func(_, value string) bool { return value == "" })

	for token := range r.values {
		if r.isComputed(token) || r.hashesOtherPassword(token) {
			delete(r.values, token)
		}
	}

	// A retained value must not depend on one that is new elsewhere, like the hash of a new password.
	for count := -1; count != len(r.values); {
		count = len(r.values)
		fresh := sets.New(r.fresh(visible...)...)

		maps.DeleteFunc(r.values, func(token, _ string) bool {
			return slices.ContainsFunc(r.draws.lineage(token), fresh.Has)
		})
	}
}

// retainChecksums retains each checksum whose data is unchanged. `include "secret.yaml" . | sha256sum` runs the Secret's
// template again, and so hashes other random values than the Secret has. They have the same recipes, though.
func (r Retention) retainChecksums(fields []RandomField, needed sets.Set[string]) {
	isStable := map[string]bool{}
	for _, token := range r.draws.lineage(slices.Collect(maps.Keys(r.values))...) {
		isStable[withoutSerials(token)] = true
	}

	for _, f := range fields {
		for _, token := range r.fresh(standIn.FindAllString(reveal(f.Pattern), -1)...) {
			if needed.Has(token) {
				isStable[withoutSerials(token)] = false
			}
		}
	}

	for _, f := range fields {
		running, _ := r.runningParts(f)

		for token, value := range running {
			isChecksum := f.RunningPattern != "" && strings.HasSuffix(r.draws[token].Function, "sum") && !r.isComputed(token)
			if isChecksum && !slices.ContainsFunc(r.fresh(token), func(call string) bool { return !isStable[withoutSerials(call)] }) {
				r.values[token] = value
			}
		}
	}
}

// isComputed reports whether a draw follows from retained values alone, as a checksum does.
func (r Retention) isComputed(token string) bool {
	draw := r.draws[token]

	return transformer.MatchString(draw.Function) && len(r.fresh(draw.Parents...)) == 0
}

func (r Retention) isRenewed(token string) bool {
	return slices.ContainsFunc(r.draws.lineage(token), func(source string) bool { return r.renewed[source] })
}

// fresh returns the calls of random functions that give the draws new values.
func (r Retention) fresh(tokens ...string) (calls []string) {
	for _, token := range tokens {
		if r.values[token] != "" {
			continue
		}

		calls = append(calls, r.fresh(r.draws[token].Parents...)...)
		if generator.MatchString(r.draws[token].Function) {
			calls = append(calls, token)
		}
	}

	return calls
}

// lineage returns the draws and all that they are derived from.
func (d Draws) lineage(tokens ...string) []string {
	all := slices.Clone(tokens)
	for _, token := range tokens {
		all = append(all, d.lineage(d[token].Parents...)...)
	}

	return all
}

// RandomTexts returns the paths of the texts in an object with stand-ins that differ from the real object.
func RandomTexts(shown, object map[string]any) [][]string {
	return slices.DeleteFunc(differing(shown, object, nil), func(path []string) bool { return TextAt(shown, path) == "" })
}

// TextAt returns the text at a path of an object, or "".
func TextAt(object map[string]any, path []string) string {
	value, _ := find(object, path)
	text, _ := value.(string)

	return text
}

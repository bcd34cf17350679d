package render

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxTrials limits the trial renders in mostExact. Each trial tests whether one of the chart's values can be
// passed as an integer. Untested values are passed as floats, as in Helm.
const maxTrials = 16

// floatDigits is how many decimal digits a float64 preserves.
const floatDigits = 15

var (
	// misprintedInt matches fmt's output for an integer formatted with a float verb.
	misprintedInt = regexp.MustCompile(`%![eEfFgG]\(int64=`)
	// misprintedFloat matches fmt's output for a float formatted with %d. Helm parses all numbers in values as
	// floats, so a template that passes one to printf "%d" produces this output.
	misprintedFloat = regexp.MustCompile(`%!d\(float64=([^)]*)\)`)
	inexactNumber   = regexp.MustCompile(`\d(\.\d+)?e\+\d+|\d{16,}`)
)

// renderExactly renders the chart, and keeps the large integers in its values exact where that is safe.
//
// Helm parses all numbers as floats, so 1000000 prints as 1e+06. Passing an integer to the templates avoids that,
// but some charts rely on getting a float. An integer therefore stays exact only if the output is the same as
// Helm's, apart from how the number is formatted.
func renderExactly(ctx context.Context, source *Source, req Request) (*Result, error) {
	exact, err := renderWith(ctx, source, req)
	integers := integersIn(req.Values)
	if len(integers) == 0 {
		return exact, err
	}
	t := trial{source: source, req: req}
	helm, helmErr := t.render(ctx, nil)
	switch {
	case needsFloats(exact, err), err != nil && helmErr == nil:
		return helm, helmErr
	case err != nil, helmErr != nil:
		return exact, err
	}
	if t.samples = []*Result{helm}; t.matchesHelm(ctx, exact) {
		return exact, nil
	}
	return t.mostExact(ctx, integers), nil
}

// needsFloats reports whether a render with integer values shows that the chart relies on floats. Either a
// template failed to compare an integer with a float, or it printed an integer with a float verb such as %f.
func needsFloats(result *Result, err error) bool {
	if err != nil {
		return strings.Contains(err.Error(), "incompatible types for comparison")
	}
	return slices.ContainsFunc(result.texts(), misprintedInt.MatchString)
}

// integersIn returns the distinct integers of values, sorted.
func integersIn(values map[string]any) []string {
	found := map[string]bool{}
	var visit func(any) (any, error)
	visit = func(v any) (any, error) {
		switch v.(type) {
		case int64, json.Number:
			found[fmt.Sprint(v)] = true
		}
		return mapElements(v, visit)
	}
	_, _ = visit(values) // visit cannot fail
	return slices.Sorted(maps.Keys(found))
}

// trial compares renders in which some integers are exact with Helm's render, in which all numbers are floats.
type trial struct {
	source *Source
	req    Request
	// samples are renders in which all numbers are floats. Comparing several of them shows which text is random.
	samples []*Result
}

func (t *trial) render(ctx context.Context, exact []string) (_ *Result, err error) {
	req := t.req
	if req.Values, err = asFloats(req.Values, exact); err != nil {
		return nil, fmt.Errorf("release %s: %w", req.Release, err)
	}
	return renderWith(ctx, t.source, req)
}

func (t *trial) mostExact(ctx context.Context, integers []string) *Result {
	best := t.samples[0]
	var exact []string
	for _, n := range integers[:min(len(integers), maxTrials)] {
		if result, err := t.render(ctx, append(exact, n)); err == nil && t.matchesHelm(ctx, result) {
			best, exact = result, append(exact, n)
		}
	}
	return best
}

// matchesHelm reports whether `result` equals Helm's output, ignoring number formats and random text. While they
// differ, it renders more samples to learn which text is random. It gives up at MaxSamples. It also gives up if the
// first two samples are identical, because then nothing is random.
func (t *trial) matchesHelm(ctx context.Context, result *Result) bool {
	for !equalIgnoringNumberFormat(result, t.samples) {
		n := len(t.samples)
		if n == MaxSamples || n > 1 && slices.Equal(t.samples[0].texts(), t.samples[1].texts()) {
			return false
		}
		sample, err := t.render(ctx, nil)
		if err != nil {
			return false
		}
		t.samples = append(t.samples, sample)
	}
	return true
}

func equalIgnoringNumberFormat(result *Result, samples []*Result) bool {
	texts := result.texts()
	theirs := make([][]string, len(texts))
	for _, sample := range samples {
		documents := sample.texts()
		if len(documents) != len(texts) {
			return false
		}
		for i, text := range documents {
			if text == texts[i] {
				theirs[i] = append(theirs[i], "")
			} else {
				theirs[i] = append(theirs[i], normalizeNumbers(text))
			}
		}
	}
	for i, text := range texts {
		if !slices.Contains(theirs[i], "") && !matchesSamples(normalizeNumbers(text), theirs[i]) {
			return false
		}
	}
	return true
}

// normalizeNumbers rewrites the numbers in text in one format. It also blanks checksums, which change with the
// format of the numbers that they cover.
func normalizeNumbers(text string) string {
	text = hashPattern.ReplaceAllString(standIn.ReplaceAllString(expandBase64(text), "<digest>"), "<digest>")
	return maskVolatile(inexactNumber.ReplaceAllStringFunc(misprintedFloat.ReplaceAllString(text, "$1"), func(number string) string {
		if f, err := strconv.ParseFloat(number, 64); err == nil && number[0] != '0' {
			number = strconv.FormatFloat(f, 'f', -1, 64)
		}
		digits := min(len(number), floatDigits)
		return number[:digits] + strings.Repeat("#", len(number)-digits)
	}))
}

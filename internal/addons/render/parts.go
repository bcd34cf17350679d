package render

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A pattern is a text from the render with stand-ins. This file finds what a real text has in their places.

const (
	// maxRepeat is the largest count that a regular expression accepts.
	maxRepeat = 1000
	anyPart   = `(-----BEGIN[^-]+-----[^-]+-----END[^-]+-----(?:\s|\\n)*?|.+?)`
)

var (
	base64Run    = regexp.MustCompile(`[A-Za-z0-9+/]{18,}={0,2}`)
	lastTwoLines = regexp.MustCompile(`(.*\n)?.*$`)
	lastLine     = regexp.MustCompile(`.*$`)
	lastWord     = regexp.MustCompile(`\w*[^\w\n]*$`)
	// pemBreak matches a line break in a key that a template has indented or quoted.
	pemBreak = regexp.MustCompile(`(\n|\\n) *`)
)

// contextLevels is the length of part.contexts, and wordLevel the index of the word before the part.
const (
	contextLevels = 6
	wordLevel     = 4
)

// origin says how the render of a text relates to that of its pattern.
type origin int

const (
	otherInputs origin = iota
	sameInputs
	sameInputsAndTime
)

// part is a generated part of a text.
type part struct {
	token string
	// value is empty if the part was not found.
	value string
	// contexts describe the part's position, from the most specific to the least. The first is a digest of the whole pattern,
	// and the others are ends of the text before the part.
	contexts []string
}

// reveal decodes the base64 in text that hides stand-ins.
func reveal(text string) string {
	return base64Run.ReplaceAllStringFunc(text, func(run string) string {
		if decoded := reveal(decode(run)); standIn.MatchString(decoded) {
			return decoded
		}

		return run
	})
}

// decode returns "" unless text is base64.
func decode(text string) string {
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return ""
	}

	return string(data)
}

// split returns the holes of a pattern, which are stand-ins or base64 that hides some, and the texts around them.
func split(pattern string) (holes, literals []string) {
	spans := standIn.FindAllStringIndex(pattern, -1)

	for _, span := range base64Run.FindAllStringIndex(pattern, -1) {
		if run := pattern[span[0]:span[1]]; reveal(run) != run {
			spans = append(spans, span)
		}
	}

	slices.SortFunc(spans, slices.Compare)

	end := 0

	for _, span := range spans {
		holes = append(holes, pattern[span[0]:span[1]])
		literals = append(literals, pattern[end:span[0]])
		end = span[1]
	}

	return holes, append(literals, pattern[end:])
}

// parts returns the generated parts of text.
func (d Draws) parts(pattern, text string, from origin) (parts []part) {
	holes, literals := split(pattern)
	whole := fmt.Sprintf("%x ", sha256.Sum256([]byte(withoutSerials(reveal(pattern)))))
	inPattern := indexText(pattern)
	inText := indexText(text)

	values := d.match(holes, literals, text)
	if values == nil && from != otherInputs {
		values = Draws{}.match(holes, literals, text)
	}

	for i, hole := range holes {
		before := literals[i]
		p := part{token: hole, contexts: []string{
			fmt.Sprint(whole, i), before, lastTwoLines.FindString(before), lastLine.FindString(before), lastWord.FindString(before), "",
		}}

		if values != nil {
			p.value = values[i]
		} else if from != sameInputsAndTime {
			p.value = d.search(p, literals[i+1], inPattern, inText)
		}

		if strings.HasPrefix(p.value, "-----BEGIN") {
			p.value = pemBreak.ReplaceAllString(p.value, "\n")
		}

		if standIn.MatchString(hole) {
			parts = append(parts, p)
		} else {
			parts = append(parts, d.parts(decode(hole), decode(p.value), from)...)
		}
	}

	return parts
}

// match returns what text has in the holes, or nil if it differs elsewhere.
func (d Draws) match(holes, literals []string, text string) []string {
	if len(holes) == 0 {
		return nil
	}

	// Each step matches a hole and the literal after it.
	var steps []string

	for i, hole := range holes {
		// A value that is all of a field may be anything, such as a password that someone has set in the cluster.
		capture := d.capture(hole)
		if len(holes) == 1 && strings.TrimSpace(literals[0]+literals[1]) == "" {
			capture = `((?s).+)`
		}

		steps = append(steps, capture+regexp.QuoteMeta(literals[i+1]))
	}

	steps[0] = regexp.QuoteMeta(literals[0]) + steps[0]
	steps[len(steps)-1] += "$"

	// An expression with n groups takes n times as long for each character, so first match the steps one at a time.
	var values []string

	rest := text

	for _, step := range steps {
		found := matchPrefix(step, rest)
		if found == nil {
			break
		}

		values = append(values, found[1])
		rest = rest[len(found[0]):]
	}

	// An earlier step may have to take another value, as when a password contains the delimiter that follows it.
	if len(values) < len(steps) {
		if all := matchPrefix(strings.Join(steps, ""), text); all != nil {
			return all[1:]
		}

		return nil
	}

	return values
}

// search finds a part in an edited text by what surrounds it. It returns "" unless there is exactly one candidate.
func (d Draws) search(p part, after string, pattern, text textIndex) string {
	// A part of a known size or alphabet needs only its delimiter, so that the rest of the line may differ, such as the host in a URL.
	end := strings.SplitAfter(after, "\n")[0]
	if d.capture(p.token) != anyPart {
		end = end[:min(len(end), 1)]
	}

	if end == "" {
		end = "$"
	} else {
		end = regexp.QuoteMeta(end)
	}

	for _, before := range p.contexts[1:] {
		if pattern.count(before, 2) != 1 {
			continue
		}

		var candidates []string

		next := 0

		for _, at := range text.offsets(before) {
			if found := matchPrefix(regexp.QuoteMeta(before)+d.capture(p.token)+end, text.text[at:]); found != nil && at >= next {
				candidates = append(candidates, found[1])
				next = at + len(found[0])
			}
		}

		if len(candidates) == 1 {
			return candidates[0]
		}
	}

	return ""
}

// capture returns the regular expression for a hole. toYaml may quote the real value.
func (d Draws) capture(hole string) string {
	if !standIn.MatchString(hole) {
		return `([A-Za-z0-9+/]+=*)`
	}

	if size := d[hole].Size; size > 0 && size <= maxRepeat {
		return fmt.Sprintf(`["']??(.{%d})["']??`, size)
	}

	return anyPart
}

// matchPrefix returns the start of text that matches the expression, followed by its groups, or nil. Binary data has no match.
func matchPrefix(expression, text string) []string {
	// A mismatch is found faster without the groups.
	compiled, err := regexp.Compile("^" + expression)
	if err != nil || !compiled.MatchString(text) {
		return nil
	}

	return compiled.FindStringSubmatch(text)
}

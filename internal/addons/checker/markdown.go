package checker

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/internal/pkg/text"
)

const (
	// maxComment is GitHub's limit in characters. The report is bounded in bytes, which is stricter.
	maxComment = 65_536
	// maxLine bounds a line, and with it the length of a fence.
	maxLine = 1000
	// minBlock is the least that a block needs for its frame, its note and a few lines.
	minBlock = 600
	// maxSummary bounds the clusters in the summary of a block.
	maxSummary = 200

	cutMark = " (cut)"
	cutNote = "\nSome output was cut to fit a comment. Run `fairlead addon check` without `--format markdown` to see all of it.\n"
)

var (
	backticks = regexp.MustCompile("`+")
	plainName = regexp.MustCompile(`^[a-z0-9-]{1,63}$`)
)

// block is a collapsible part of the report. Its summary is the only text outside a fence, so it has only validated names.
type block struct {
	summary, language, text string

	// shown is the block as Markdown. It is empty if nothing fits.
	shown string
	cut   bool
}

// markdown returns a pull request comment. The list of changed add-ons comes first, and the problems and diffs
// share the space that it leaves.
func markdown(r *result) string {
	head := fmt.Sprintf("### Add-on check\n\nDefinitions: %d. Failed: %d.", r.definitions, r.failed)
	if r.against != "" {
		head += fmt.Sprintf(" Changed: %d.", len(r.changed()))
	}
	head += "\n"
	blocks := []*block{{summary: "Errors and warnings", language: "text", text: problems(r.report)}}
	for _, c := range r.changes {
		b := &block{summary: "Diff", language: "diff", text: c.diff}
		if plainName.MatchString(c.name) {
			b.summary = "<code>" + c.name + "</code>"
		}

		// The names of clusters are validated, so they too are safe outside a fence.
		b.summary += text.Head(c.where(), maxSummary, "…")
		blocks = append(blocks, b)
	}
	// Reserve space for the list as it would be if every diff were cut.
	space := maxComment - len(head) - len(cutNote)
	list := func(cut func(i int) bool) string {
		b := block{summary: "Changed add-ons", language: "text", text: index(r, cut)}
		b.fit(space-minBlock, true)
		return b.shown
	}
	share(blocks, space-len(list(func(int) bool { return true })), r.failed > 0)

	var out strings.Builder
	out.WriteString(head + list(func(i int) bool { return blocks[i+1].cut }))
	for _, b := range blocks {
		out.WriteString(b.shown)
	}
	if slices.ContainsFunc(blocks, func(b *block) bool { return b.cut }) {
		out.WriteString(cutNote)
	}
	return out.String()
}

// problems returns the errors of a report, and then its warnings, so that a cut drops warnings first.
func problems(report []line) string {
	var b strings.Builder
	for _, state := range []string{stateError, stateWarning} {
		for _, l := range report {
			if l.state == state {
				b.WriteString(l.String())
			}
		}
	}
	return b.String()
}

// index lists the changed add-ons by kind of change.
func index(r *result, cut func(i int) bool) string {
	if r.table != nil {
		return r.table(cut)
	}

	if len(r.changes) == 0 {
		return ""
	}
	var titles []string
	names := map[string][]string{}
	for i, c := range r.changes {
		if names[c.title] == nil {
			titles = append(titles, c.title)
		}

		name := c.name + c.what()
		if c.diff != "" && cut(i) {
			name += cutMark
		}
		names[c.title] = append(names[c.title], name)
	}
	out := "compared with " + r.against + "\n"
	for _, title := range titles {
		out += title + ":\n  " + strings.Join(names[title], "\n  ") + "\n"
	}
	return out
}

// share fits the blocks into `space` bytes. The first block, with the problems, may take a quarter. The others get
// equal shares, smallest first, so that what a small diff leaves goes to the large ones.
func share(blocks []*block, space int, failed bool) {
	blocks[0].fit(min(space, max(space/4, minBlock)), failed)
	space -= len(blocks[0].shown)
	diffs := slices.SortedStableFunc(slices.Values(blocks[1:]), func(a, b *block) int { return cmp.Compare(len(a.text), len(b.text)) })
	for i, b := range diffs {
		b.fit(min(space, max(space/(len(diffs)-i), minBlock)), false)
		space -= len(b.shown)
	}
}

// fit sets b.shown to as many whole lines as fit in `space` bytes, inside a fence that none of them can close.
func (b *block) fit(space int, open bool) {
	if b.text == "" {
		return
	}
	all := slices.Collect(strings.Lines(b.text))
	frame := func(fence, body string, lines int) string {
		tag, note := "<details>", ""
		if open {
			tag = "<details open>"
		}
		if lines < len(all) {
			note = fmt.Sprintf("\nCut: %d of %d lines are not shown.\n", len(all)-lines, len(all))
		}
		return fmt.Sprintf("\n%s<summary>%s</summary>\n\n%s%s\n%s%[3]s\n%[6]s\n</details>\n", tag, b.summary, fence, b.language, body, note)
	}
	var body strings.Builder
	fence, lines := "```", 0
	space -= len(frame("", "", 0))
	for _, raw := range all {
		whole := text.Printable(strings.TrimSuffix(raw, "\n"))
		line, longer := text.Head(whole, maxLine, " … (cut)")+"\n", fence
		for _, run := range backticks.FindAllString(line, -1) {
			longer = max(longer, run+"`")
		}
		if body.Len()+len(line)+2*len(longer) > space {
			break
		}
		body.WriteString(line)
		fence, lines, b.cut = longer, lines+1, b.cut || len(whole) > maxLine
	}
	b.cut = b.cut || lines < len(all)
	if lines > 0 {
		b.shown = frame(fence, body.String(), lines)
	}
}

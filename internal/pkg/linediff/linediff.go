// Package linediff compares texts by line, and finds the fewest changes, however many there are.
package linediff

import (
	"strings"
	"time"

	"github.com/aymanbagabas/go-udiff"
	"github.com/sergi/go-diff/diffmatchpatch"
)

// maxSearch bounds the search, whose time grows with the square of the number of moved lines. Tens of thousands of
// lines must move to reach it. The edits are then still complete, but also replace lines that have not changed.
const maxSearch = 5 * time.Second

// Unified returns a unified diff, or "" if the texts are equal. from and to are the names in its header.
func Unified(from, to, before, after string) string {
	diff, _ := udiff.ToUnified(from, to, before, Edits(before, after), udiff.DefaultContextLines) // only invalid edits fail

	return diff
}

// Edits returns the edits that turn before into after, in order. They replace whole lines, and no two are adjacent.
// It is used instead of udiff.Lines, which gives up after 100 edits and replaces the whole middle of the text.
func Edits(before, after string) (edits []udiff.Edit) {
	// As in git, a line that only one text has is left out of the search, so that rewriting a long text costs little.
	oldShared, oldOffsets := sharedLines(before, after)
	newShared, newOffsets := sharedLines(after, before)

	// Whatever lies between two unchanged lines is an edit. oldEnd and newEnd are the ends of the previous one.
	var oldEnd, newEnd int

	editUpTo := func(oldOffset, newOffset int) {
		if oldEnd < oldOffset || newEnd < newOffset {
			edits = append(edits, udiff.Edit{Start: oldEnd, End: oldOffset, New: after[newEnd:newOffset]})
		}
	}

	for _, run := range search(oldShared, newShared) {
		for line := range strings.Lines(run.Text) {
			switch run.Type {
			case diffmatchpatch.DiffDelete:
				oldOffsets = oldOffsets[1:]
			case diffmatchpatch.DiffInsert:
				newOffsets = newOffsets[1:]
			case diffmatchpatch.DiffEqual:
				editUpTo(oldOffsets[0], newOffsets[0])
				oldEnd = oldOffsets[0] + len(line)
				newEnd = newOffsets[0] + len(line)
				oldOffsets = oldOffsets[1:]
				newOffsets = newOffsets[1:]
			}
		}
	}

	editUpTo(len(before), len(after))

	return edits
}

// sharedLines returns the lines of text that other has too, and the offset of each in text.
func sharedLines(text, other string) (shared string, offsets []int) {
	inOther := map[string]bool{}
	for line := range strings.Lines(other) {
		inOther[line] = true
	}

	var lines strings.Builder

	offset := 0

	for line := range strings.Lines(text) {
		if inOther[line] {
			lines.WriteString(line)
			offsets = append(offsets, offset)
		}

		offset += len(line)
	}

	return lines.String(), offsets
}

// search runs Myers' algorithm on the lines of two texts.
func search(before, after string) []diffmatchpatch.Diff {
	// DiffBisect needs more than one line in a text, which is the case if they differ, because they share every line.
	if before == after {
		return []diffmatchpatch.Diff{{Type: diffmatchpatch.DiffEqual, Text: before}}
	}

	// DiffMain's own timeout would also enable a heuristic that misaligns repeated lines.
	var matcher diffmatchpatch.DiffMatchPatch

	oldIDs, newIDs, lines := matcher.DiffLinesToChars(before, after)

	return matcher.DiffCharsToLines(matcher.DiffBisect(oldIDs, newIDs, time.Now().Add(maxSearch)), lines)
}

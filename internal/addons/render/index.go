package render

import (
	"index/suffixarray"
	"slices"
	"sync"
)

// This file has the indexes that make the work for a field proportional to its size, even with thousands of passwords in it.

// textIndex finds substrings of a text without scanning it.
type textIndex struct {
	text     string
	suffixes func() *suffixarray.Index
	found    map[string][]int
}

func indexText(text string) textIndex {
	// Most texts are never searched.
	suffixes := sync.OnceValue(func() *suffixarray.Index { return suffixarray.New([]byte(text)) })

	return textIndex{text: text, suffixes: suffixes, found: map[string][]int{}}
}

// offsets returns the start of each occurrence of s, in ascending order. An empty s has none.
func (x textIndex) offsets(s string) []int {
	if _, known := x.found[s]; !known {
		x.found[s] = slices.Sorted(slices.Values(x.suffixes().Lookup([]byte(s), -1)))
	}

	return x.found[s]
}

// count is strings.Count for an s that is not empty. It stops counting at limit.
func (x textIndex) count(s string, limit int) (n int) {
	offsets := x.offsets(s)

	for ; len(offsets) > 0 && n < limit; n++ {
		next, _ := slices.BinarySearch(offsets, offsets[0]+len(s))
		offsets = offsets[next:]
	}

	return n
}

// position describes the parts that have one recipe, and the same context at one level.
type position struct {
	recipe, context string
	level           int
}

func (p part) position(level int) position {
	return position{recipe: withoutSerials(p.token), context: p.contexts[level], level: level}
}

// partIndex finds parts by their position.
type partIndex struct {
	// at has the first part of each stand-in at a position, and positions lists those of each stand-in.
	at        map[position]map[string]part
	positions map[string][]position
}

func indexParts(parts []part) partIndex {
	x := partIndex{at: map[position]map[string]part{}, positions: map[string][]position{}}

	for _, p := range slices.Backward(parts) {
		for level := range contextLevels {
			where := p.position(level)
			if x.at[where] == nil {
				x.at[where] = map[string]part{}
			}

			x.at[where][p.token] = p
			x.positions[p.token] = append(x.positions[p.token], where)
		}
	}

	return x
}

// only returns the part at a position, or the zero value if there is not exactly one stand-in.
func (x partIndex) only(where position) part {
	for _, p := range x.at[where] {
		if len(x.at[where]) > 1 {
			break
		}

		return p
	}

	return part{}
}

// remove removes all parts of a stand-in.
func (x partIndex) remove(token string) {
	for _, where := range x.positions[token] {
		delete(x.at[where], token)
	}

	delete(x.positions, token)
}

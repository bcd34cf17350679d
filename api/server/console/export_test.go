package console

import (
	"maps"
	"slices"
)

// Patterns returns the pattern of every page and action.
func Patterns() []string {
	return slices.AppendSeq(slices.Collect(maps.Keys(publicPages())), maps.Keys(signedInPages()))
}

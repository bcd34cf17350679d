// Package compat chooses the releases that an upgrade test starts from, and checks what the upgrade does to their workflows.
// deploy/tools/compat.sh builds their binaries.
package compat

import (
	"os"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

// Release is a released commit.
type Release string

// The releases. V010 is 0.1.0, and V0100 is 0.10.0.
const (
	V010  Release = "34f633d"
	V020  Release = "775fbc1"
	V030  Release = "8e9e853"
	V040  Release = "9be99fe7"
	V050  Release = "d1edd719"
	V060  Release = "b3c5607e"
	V070  Release = "c43d644b"
	V080  Release = "a8378ae4"
	V090  Release = "446db06d"
	V0100 Release = "766f3c65"
	V0110 Release = "ff7a6ab0"
	V0120 Release = "62cb8cca"
	V0130 Release = "1ac688b2a"

	Newest = V0130
)

var all = []Release{V010, V020, V030, V040, V050, V060, V070, V080, V090, V0100, V0110, V0120, V0130}

// Program returns the name of the release's binary.
func (r Release) Program() string { return "fairlead-" + string(r) }

// AtLeast reports whether r is first or a later release.
func (r Release) AtLeast(first Release) bool { return slices.Index(all, r) >= slices.Index(all, first) }

// Milestones are the releases from which every step of a sync and of a replacement is upgraded by default.
var Milestones = []Release{V010, V030, V070, V090, V0110, Newest}

// Range holds the releases that a test supports.
type Range struct{ supported, defaults []Release }

// Since returns first and every later release. A default run uses only first.
func Since(first Release) Range {
	return Range{supported: all[slices.Index(all, first):], defaults: []Release{first}}
}

// Only returns a range of one release.
func Only(release Release) Range {
	return Range{supported: []Release{release}, defaults: []Release{release}}
}

// ByDefault replaces the releases of a default run.
func (r Range) ByDefault(defaults ...Release) Range {
	r.defaults = defaults

	return r
}

// Run runs a subtest for each default release, or in a long run for the whole range. The commits in $RELEASES
// override both.
func (r Range) Run(t *testing.T, test func(*testing.T, Release)) {
	t.Helper()

	var selected []Release

	for commit := range strings.FieldsSeq(os.Getenv("RELEASES")) {
		if !slices.Contains(all, Release(commit)) {
			t.Fatalf("RELEASES has %s, want some of %v", commit, all)
		}

		selected = append(selected, Release(commit))
	}

	if len(selected) == 0 {
		selected = testutil.PickSize(r.defaults, r.supported)
	}

	for _, release := range r.supported {
		if slices.Contains(selected, release) {
			t.Run(string(release), func(t *testing.T) { test(t, release) })
		}
	}
}

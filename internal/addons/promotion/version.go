package promotion

import (
	"strings"
	"time"

	"github.com/Masterminds/semver/v3"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// VersionRange resolves the version range of a chart or an artifact against what the followed clusters have run.
type VersionRange struct {
	allowed *semver.Constraints
	source  *addons.AddonSource
}

// RangeOf returns the version range of a source. ok is false if the source names an exact version.
func RangeOf(source *addons.AddonSource) (r VersionRange, ok bool) {
	wanted := source.Versioned()
	if wanted == nil {
		return r, false
	}

	allowed, err := semver.NewConstraint(wanted.Version)
	isRange := err == nil && !isExactVersion(wanted.Version)

	return VersionRange{allowed: allowed, source: source}, isRange
}

func isExactVersion(version string) bool {
	_, err := semver.StrictNewVersion(strings.TrimPrefix(version, "v"))

	return err == nil
}

// Allows reports whether an exact version is in the range.
func (r VersionRange) Allows(version string) bool {
	v, err := semver.NewVersion(version)

	return err == nil && r.allowed.Check(v)
}

// Pin returns the newest version in the range that every cluster has reached, and never one below the running
// revision. It returns "" if no cluster defines the add-on, or if one has run no version in the range.
func (r VersionRange) Pin(addon, running string, soak time.Duration, reports []Report) string {
	floor := r.parse(running)
	var lowest *semver.Version
	for _, report := range reports {
		theirs := report.Find(addon)
		if theirs == nil {
			continue
		}

		// Prefer a version that may be applied now to a newer one that is still soaking. A version that has failed and
		// recovered is selected too, so that the gate asks for its approval.
		next := r.newest(floor, theirs.runs(), func(run Run) bool { return report.soaked(run, soak) })
		if next == floor {
			next = r.newest(floor, theirs.runs(), func(run Run) bool { return !run.HealthySince.IsZero() })
		}
		if next == nil {
			return ""
		}
		if lowest == nil || next.LessThan(lowest) {
			lowest = next
		}
	}
	if lowest == nil {
		return ""
	}
	return lowest.Original()
}

// newest returns the newest version in the range among the selected runs, or floor if none is above it.
func (r VersionRange) newest(floor *semver.Version, runs []Run, selected func(Run) bool) *semver.Version {
	for _, run := range runs {
		v := r.parse(run.Revision)
		if v != nil && selected(run) && (floor == nil || v.GreaterThan(floor)) {
			floor = v
		}
	}
	return floor
}

// parse returns the version of a revision, or nil if it is not in the range.
func (r VersionRange) parse(revision string) *semver.Version {
	text, sameChart := r.source.VersionIn(revision)

	// An earlier oci.tag such as 42 or 1.3 parses as a version, but a pin to it would be a range that never selects that tag.
	if r.source.OCI != nil && !isExactVersion(text) {
		return nil
	}

	v, err := semver.NewVersion(text)
	if !sameChart || err != nil || !r.allowed.Check(v) {
		return nil
	}
	return v
}

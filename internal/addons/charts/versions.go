package charts

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"example.com/fairlead/internal/pkg/fetch"
)

var (
	errNoChart   = fetch.Permanent("the repository has no such chart: check its name")
	errNoVersion = errors.New("no version matches")
)

// pick returns the index of the version that Helm would choose. It prefers an exact match, then a match that
// ignores a leading "v", and then the highest version in the range want.
func pick(versions []string, want string) (int, error) {
	for _, same := range []func(a, b string) bool{sameText, sameIgnoringV} {
		if i := slices.IndexFunc(versions, func(v string) bool { return want != "" && same(v, want) }); i >= 0 {
			return i, nil
		}
	}
	// A range ignores build metadata, so Helm installs another build in place of a pinned one that does not exist.
	pinned, err := semver.NewVersion(want)
	if err == nil && pinned.Metadata() != "" {
		return 0, fetch.Permanent("%w %q: the repository has %s", errNoVersion, want, newest(versions))
	}
	allowed, err := semver.NewConstraint(cmp.Or(want, "*"))
	if err != nil {
		return 0, fetch.Permanent("the version %q is neither in the repository nor a valid range: the repository has %s", want, newest(versions))
	}
	best, found := highest(versions, allowed.Check)
	if !found && want == "" {
		return 0, fetch.Permanent("all versions are pre-releases: specify one of %s", newest(versions))
	}
	if !found {
		return 0, fetch.Permanent("%w %q: the repository has %s", errNoVersion, want, newest(versions))
	}
	return best, nil
}

func sameText(a, b string) bool { return a == b }

func sameIgnoringV(a, b string) bool { return strings.TrimPrefix(a, "v") == strings.TrimPrefix(b, "v") }

// highest returns the index of the highest allowed version. The first wins a tie.
func highest(versions []string, allowed func(*semver.Version) bool) (best int, found bool) {
	var top *semver.Version
	for i, text := range versions {
		v, err := semver.NewVersion(text)
		if err != nil || !allowed(v) || top != nil && !v.GreaterThan(top) {
			continue
		}
		best, top = i, v
	}
	return best, top != nil
}

// newest lists the latest versions for an error message.
func newest(versions []string) string {
	const few = 5
	versions = slices.Clone(versions)
	var names []string
	for len(names) < few {
		i, found := highest(versions, func(*semver.Version) bool { return true })
		if !found {
			break
		}
		names = append(names, versions[i])
		versions = slices.Delete(versions, i, i+1)
	}
	switch {
	case len(names) == 0:
		return "none"
	case len(versions) > 0:
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}

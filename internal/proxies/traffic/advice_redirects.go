package traffic

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

const (
	// maxPlaces bounds Redirects. Only the most frequent place matters.
	maxPlaces = 4
	omitted   = "…"
)

// showable matches the start of a place for as long as it consists of a host and short words. The rest may be a secret,
// or have a meaning to a shell or a terminal.
var showable = regexp.MustCompile(`^[a-z0-9.-]{0,50}/([A-Za-z_][A-Za-z_.-]{0,19}\d?(/|$)){0,3}`)

// RedirectTarget is a URL to which several pages of a site have redirected.
type RedirectTarget struct {
	// To is a result of ShowableTarget. ID tells apart the places for which that is the same.
	To string `json:"to"`
	ID uint32 `json:"id"`
	// RotatedCookie is true if the requests carried a cookie, and had no session to keep them on one address.
	RotatedCookie bool `json:"rotatedCookie,omitempty"`
}

// Redirect counts the redirects to one place.
type Redirect struct {
	RedirectTarget

	Count uint32 `json:"count"`
}

// Redirects holds the most frequent places.
type Redirects []Redirect

// ShowableTarget returns as much of a place as advice may show. The place is a path without a query, which follows its host
// if that is not the site's.
func ShowableTarget(place string) string {
	if start := showable.FindString(place); start != place {
		return start + omitted
	}

	return place
}

// Add counts redirects. In a full list, a new place replaces the rarest.
func (all *Redirects) Add(r Redirect) {
	switch i := slices.IndexFunc(*all, func(other Redirect) bool { return other.RedirectTarget == r.RedirectTarget }); {
	case i >= 0:
		(*all)[i].Count += r.Count
	case len(*all) < maxPlaces:
		*all = append(*all, r)
	default:
		slices.SortFunc(*all, byCount)
		(*all)[0] = r
	}
}

// Valid reports whether the list could have come from a gateway. Any crawler's token can report one, and an operator
// may run the command that quotes it.
func (all *Redirects) Valid() bool {
	return len(*all) <= maxPlaces && !slices.ContainsFunc(*all, func(r Redirect) bool { return r.To != ShowableTarget(r.To) })
}

// isSpecific reports whether a ban rule for p.To would spare the site's other redirects. A rule matches any Location
// that contains its text, so neither a home page nor the start of a path will do.
func (p RedirectTarget) isSpecific() bool {
	_, path, _ := strings.Cut(p.To, "/")

	return path != "" && !strings.HasSuffix(path, omitted)
}

func byCount(a, b Redirect) int {
	return cmp.Or(cmp.Compare(a.Count, b.Count), cmp.Compare(a.ID, b.ID))
}

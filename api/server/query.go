package server

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"example.com/fairlead/internal/pkg/hostname"
)

// checkQuery rejects a malformed query. Otherwise url.URL.Query would silently drop the malformed parameter. If
// that parameter is a filter, the response would include more than the client requested.
func checkQuery(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery == "" {
			next.ServeHTTP(w, r)
			return
		}
		if _, err := url.ParseQuery(r.URL.RawQuery); err != nil {
			respondError(w, r, http.StatusBadRequest, "invalid_query",
				"invalid query: "+err.Error()+"; join parameters with & and escape other special characters as %XX")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// noParameters returns an error if query is not empty.
func noParameters(query url.Values, route string) error {
	for _, k := range slices.Sorted(maps.Keys(query)) {
		return badRequest("invalid_query", "unknown parameter %q: %s takes none", k, route)
	}
	return nil
}

// parameters parses query parameters and keeps the first error in err.
type parameters struct {
	url.Values
	err error
}

// parametersOf returns a parser for the query of r, and records an error if a parameter is repeated or unknown.
// `known` lists the accepted names. An entry that ends in a dot, such as "attr.", accepts every name with that
// prefix.
func parametersOf(r *http.Request, known ...string) *parameters {
	p := &parameters{Values: r.URL.Query()}
	for _, name := range slices.Sorted(maps.Keys(p.Values)) {
		if !slices.ContainsFunc(known, func(k string) bool { return name == k || strings.HasSuffix(k, ".") && strings.HasPrefix(name, k) }) {
			p.reject("unknown parameter %q: use %s", name, strings.ReplaceAll(strings.Join(known, ", "), ".,", ".<name>=<value>,"))
		}
		if n := len(p.Values[name]); n > 1 {
			p.reject("%s is given %d times", name, n)
		}
	}
	return p
}

func (p *parameters) reject(format string, args ...any) {
	if p.err == nil {
		p.err = badRequest("invalid_query", format, args...)
	}
}

// boolean returns nil if the parameter is absent.
func (p *parameters) boolean(name string) *bool {
	if !p.Has(name) {
		return nil
	}
	if v := p.Get(name); v != "true" && v != "false" {
		p.reject("%s must be true or false", name)
	}
	return new(p.Get(name) == "true")
}

func (p *parameters) number(name string, absent int) int {
	if !p.Has(name) {
		return absent
	}
	n, err := strconv.ParseUint(p.Get(name), 10, 31)
	if err != nil {
		p.reject("%s must be a whole number of at least 0", name)
	}
	return int(n) // #nosec G115 -- ParseUint limits n to 31 bits
}

// host returns `text` as a normalized host name. `name` is the query parameter that it came from, for the error
// message.
func (p *parameters) host(name, text string) string {
	host, err := hostname.Normalize(text)
	if err != nil {
		p.reject("%s %v", name, err)
	}
	return host
}

// search returns the words of the search parameter. A text matches if it contains them all, ignoring case.
func (p *parameters) search() search { return strings.Fields(strings.ToLower(p.Get("search"))) }

type search []string

func (s search) matches(text string) bool {
	text = strings.ToLower(text)
	return !slices.ContainsFunc(s, func(word string) bool { return !strings.Contains(text, word) })
}

// paging selects part of a list.
type paging struct{ offset, limit int }

func (p *parameters) paging(defaultLimit int) paging {
	return paging{p.number("offset", 0), p.number("limit", defaultLimit)}
}

// pageOf returns the part of the slice that p's offset and limit select. It never returns nil, which JSON would
// encode as null.
func pageOf[T any](all []T, p paging) []T {
	all = all[min(p.offset, len(all)):]
	return append([]T{}, all[:min(p.limit, len(all))]...)
}

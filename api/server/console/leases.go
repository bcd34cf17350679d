package console

import (
	"crypto/sha256"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"example.com/fairlead/api/client"
)

// leasePage is one page of the leases that match a search.
type leasePage struct {
	Leases  []listedLease
	Matches int
	Pager   pager
	Filter  client.LeaseFilter
}

// listedLease is a row of the leases page. The page must not show its ID, which lets a holder act.
type listedLease struct {
	client.Listed

	Reservation, CanEnd bool
}

// Digest names the lease in a form, without revealing its ID.
func (l listedLease) Digest() string { return fmt.Sprintf("%x", sha256.Sum256([]byte(l.LeaseID))) }

func leaseList(r *request) (err error) {
	field := func(name string) string { return strings.TrimSpace(r.Form.Get(name)) }
	data := leasePage{Filter: client.LeaseFilter{
		Client: field("client"), Target: field("target"), Session: field("session"), Proxy: field("proxy"), Pool: field("pool"),
	}}

	data.Pager, err = r.paged(data.Filter.Query(), func(query string) (int, error) {
		err := r.get("/v1/leases"+query, &data)
		return data.Matches, err
	})

	// A mistake in the search is shown above its form.
	if err != nil && httpErrorOf(err).Code != "invalid_query" {
		return err
	}

	return r.show("leases", "Leases", data, err)
}

// endLease expires the lease that the form names by its proxy and digest, and returns to the search in the URL.
func endLease(r *request) error {
	if !r.user.Crawls() {
		return &httpError{status: http.StatusForbidden, Message: "Ending a lease requires the crawler or operator scope."}
	}

	// The API sets CanEnd only if the request has a limit.
	query := client.LeaseFilter{Proxy: r.PostForm.Get("proxy")}.Query()
	query.Set("limit", strconv.Itoa(math.MaxInt32))

	var candidates leasePage
	if err := r.get("/v1/leases?"+query.Encode(), &candidates); err != nil {
		return err
	}

	back := r.URL.Query()

	// The API also answers 204 for a lease that it leaves alone, so the outcome is decided here.
	switch i := slices.IndexFunc(candidates.Leases, func(l listedLease) bool { return l.Digest() == r.PostForm.Get("lease") }); {
	case i < 0:
		back.Set("done", "lease-gone")
	case !candidates.Leases[i].CanEnd:
		return &httpError{status: http.StatusForbidden, Message: "Ending another client's lease requires the operator scope."}
	default:
		if err := r.call(http.MethodPost, "/v1/leases/"+url.PathEscape(candidates.Leases[i].LeaseID)+"/expire?manual=true", nil, nil); err != nil {
			return err
		}

		back.Set("done", "lease-ended")
	}

	return r.redirect("/leases?" + back.Encode())
}

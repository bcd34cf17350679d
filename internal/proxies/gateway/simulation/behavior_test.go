package simulation_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"
)

// maxComparedPages keeps a comparison short. The long crawls of TestGeneratedCrawls test the learned rate.
const maxComparedPages = 500

// reaction is what a client does if it does not get a page.
type reaction string

const (
	givesUp reaction = "gives up"
	// retries repeats any failed request twice.
	retries reaction = "retries"
	// sleeps repeats a request after a 429 or 503, but not after a timeout.
	sleeps reaction = "sleeps"
	// obeys is like sleeps, but also repeats a request after a timeout, as urllib3 does.
	obeys reaction = "obeys"
	// renews takes a cookie, signs in again or changes its key after a refusal.
	renews reaction = "renews"
)

// The headers that carry a client's credential.
const (
	apiKey = "Authorization"
	cookie = "Cookie"
)

// What a limiter counts, if not all requests of an address or of the site.
const (
	byCredential = "per credential"
	byPath       = "only /search"
)

// What a refused request does to its limiter.
const (
	refusalsCount   = "refusals count"
	refusalsProlong = "refusals prolong"
)

// The states of a site.
const (
	// A credential expires after behavior.lifetime pages: a login with 403, and a key with 429. An anonymous client must then
	// take a cookie.
	expiring = "expiry"
	// cursor makes some GETs advance a cursor on the server.
	cursor = "cursor"
	// closedImages refuses a directory to everyone.
	closedImages = "closed images"
)

// behavior holds the dimensions in which the gateway is compared with a plain proxy. Any string may be empty.
type behavior struct {
	timeout                              time.Duration
	reaction                             reaction
	credential, counts, onRefusal, state string
	lifetime                             int
}

// generateCompared adds a behavior to the scenario of a seed. It drops the user's limit, which a plain proxy does not have.
func generateCompared(seed uint64) *scenario {
	s := generateUpTo(seed, maxComparedPages)
	d := dice{rand.New(rand.NewPCG(seed, 1))}

	s.setting = limit{}
	s.behavior = behavior{
		timeout:    oneOf[time.Duration](d, 5, 10, 30, 180) * time.Second,
		reaction:   oneOf(d, givesUp, retries, sleeps, renews),
		credential: oneOf(d, "", apiKey, cookie),
		counts:     oneOf(d, "", "", byCredential, byPath),
		onRefusal:  oneOf(d, "", "", refusalsCount, refusalsProlong),
		state:      oneOf(d, "", expiring, cursor, closedImages),
		lifetime:   max(30, s.pages/(2+d.IntN(4))),
	}

	for page := range s.pages {
		if s.isImage(page) {
			s.forbidden[page] = true
			s.forbiddenStatus = http.StatusForbidden
		}
	}

	return s
}

func (b behavior) isImage(page int) bool  { return b.state == closedImages && page%2 == 1 }
func (b behavior) isSearch(page int) bool { return b.counts == byPath && page%4 == 2 }
func (b behavior) isCursor(page int) bool { return b.state == cursor && page%4 == 0 }

func (b behavior) pathOf(page int) string {
	switch {
	case page == loginPage:
		return "/login"
	case b.isImage(page):
		return fmt.Sprintf("/media/%d.jpg", page)
	case b.isSearch(page):
		return fmt.Sprint("/search?q=", page)
	case b.isCursor(page):
		return "/next?cursor=a"
	}

	return fmt.Sprint("/", page)
}

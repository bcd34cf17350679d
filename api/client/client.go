package client

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	// defaultRetryTimeout is the default of Options.Patience. It is long enough for the API's pod to move to another node.
	defaultRetryTimeout = 3 * time.Minute
	// idleConnections is the number of idle connections to the API that are kept open. It is sized for crawlers
	// that hold many leases.
	idleConnections = 64
)

// Options configure a Client. Only URL is required.
type Options struct {
	// URL is the API's base URL, such as http://127.0.0.1:8090.
	URL string
	// Token is the bearer token. TokenFile is an alternative that is read on every request, so the
	// token can be rotated. Set at most one.
	Token     string
	TokenFile string
	// HTTPClient sends the API requests. The default ignores HTTP_PROXY. If HTTPClient.Timeout is set, it must
	// exceed one minute, because a lease request may wait that long.
	HTTPClient *http.Client
	// Patience limits the total backoff between retries while the API is unavailable. The default is
	// three minutes; a negative value disables retries.
	Patience time.Duration
	// Retrying, if set, is called before each retry with the error, the backoff and the time at
	// which retries stop.
	Retrying func(err error, pause time.Duration, until time.Time)
	// Warn, if set, is called with the HeaderWarning of each successful response that has one.
	Warn func(message string)
	// Classify maps a response received through Lease.Transport to the result to report, or to ""
	// for none. It must not read the body. Without it, the transport reports no ban, because a page may be
	// forbidden to everyone. Set it to the function Classify to report every 403 as a ban.
	Classify func(*http.Response) Result
	// Log receives the errors from renewing leases and from reporting results. The default discards them.
	Log *slog.Logger
	// Jitter returns a number in [0,1) that randomizes retries and renewals.
	Jitter func() float64
}

// Client calls one API. It is safe for concurrent use and does not need to be closed.
type Client struct {
	options Options
	base    string
	http    *http.Client
}

// New returns a Client. It does not contact the API.
func New(o Options) (*Client, error) {
	u, err := url.Parse(o.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("invalid API URL %q; use a URL such as http://127.0.0.1:8090", o.URL)
	}
	if o.Token != "" && o.TokenFile != "" {
		return nil, errors.New("both Token and TokenFile are set; use only one")
	}
	if o.Patience == 0 {
		o.Patience = defaultRetryTimeout
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Jitter == nil {
		o.Jitter = rand.Float64 // #nosec G404 -- jitter needs no secure source
	}
	return &Client{options: o, base: strings.TrimRight(o.URL, "/"), http: httpClient(o.HTTPClient)}, nil
}

func httpClient(given *http.Client) *http.Client {
	if given == nil {
		t := &http.Transport{}
		if standard, ok := http.DefaultTransport.(*http.Transport); ok {
			t = standard.Clone()
		}
		t.Proxy, t.MaxIdleConnsPerHost = nil, idleConnections
		given = &http.Client{Transport: t}
	}
	own := *given
	// Following a redirect could send the token to another server.
	own.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &own
}

package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"

	"go.opentelemetry.io/otel/propagation"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
)

const (
	// forwardedHeader marks a request forwarded by another replica.
	forwardedHeader = "X-Fairlead-Forwarded"
	// stoppedHeader marks the response to a request that the lease engine refused because it has stopped.
	stoppedHeader = "X-Fairlead-Stopped"
	// dialTimeout limits the wait for an unreachable leader.
	dialTimeout = time.Second
	// forwardIdle is how long an idle connection to the leader is kept. It is shorter than the leader's idle
	// timeout, so that a connection is not reused just as the leader closes it.
	forwardIdle  = idleTimeout / 2
	forwardConns = 256
	// forwardTimeout limits the wait for a response, because a frozen leader keeps its connections
	// open.
	forwardTimeout = 10 * time.Second
)

// forwarder proxies requests to the leader. It never repeats a request that the leader may have processed.
type forwarder struct {
	proxy   *httputil.ReverseProxy
	elector *leader.Elector
	tls     *tls.Config
}

// SetPeerName sets the DNS name expected in the certificates of other replicas, which are
// usually addressed by pod IP. Call it before serving.
func (a *API) SetPeerName(name string) { a.server.forward.tls.ServerName = name }

func (s *server) newForwarder() forwarder {
	peers := &tls.Config{MinVersion: tls.VersionTLS12}
	proxy := &httputil.ReverseProxy{
		Rewrite: rewrite,
		Transport: fileutil.APITransport(&http.Transport{
			DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
			TLSClientConfig:     peers,
			TLSHandshakeTimeout: dialTimeout,
			MaxIdleConnsPerHost: forwardConns,
			IdleConnTimeout:     forwardIdle,
			DisableCompression:  true,
		}),
		ModifyResponse: func(r *http.Response) error {
			r.Header.Del(httpapi.RequestIDHeader) // this replica has already set it

			if e, ok := r.Request.Context().Value(forwardingKey{}).(*forwarding); ok {
				e.stopWatch()

				if e.mayWait && r.Header.Get(stoppedHeader) != "" {
					return errLeaderStopped
				}
			}
			return nil
		},
		ErrorHandler: s.forwardFailed,
		ErrorLog:     log.New(io.Discard, "", 0), // the request log already shows truncated responses
	}

	return forwarder{proxy, s.Elector, peers}
}

// forwarding is the state of one request that is being forwarded to the leader.
type forwarding struct {
	leader *url.URL
	// stopWatch stops watching for a leader change or a timeout. It is called when the response headers arrive.
	stopWatch func()
	// If mayWait is true, a request that the leader has not processed gets no response, and unprocessed is set.
	mayWait, unprocessed bool
}

var errLeaderStopped = errors.New("the leader is shutting down")

// forwardingKey is the key under which a request's context holds its `forwarding` value.
type forwardingKey struct{}

// to forwards r, and reports whether it has responded. If it has not, r can be served again.
func (f forwarder) to(leader string, w http.ResponseWriter, r *http.Request, mayWait bool) bool {
	target, err := url.Parse(leader)
	if err != nil || target.Host == "" {
		noLeader(w, r, "the leader's URL is invalid: set --advertise-url on every replica")
		return true
	}

	body, err := io.ReadAll(r.Body)
	if err != nil {
		f.proxy.ErrorHandler(w, r, err)
		return true
	}

	httpapi.ExtendDeadline(w, maxWait) // the request may be a long poll
	ctx, cancel := context.WithCancelCause(r.Context())
	watched, stopWatch := context.WithTimeout(ctx, responseTimeout(r))
	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel(nil)
	defer stopWatch()
	watch.Go(func() {
		if err := f.elector.Follow(watched, leader); !errors.Is(err, context.Canceled) {
			cancel(err)
		}
	})

	state := &forwarding{leader: target, stopWatch: stopWatch, mayWait: mayWait}
	r.Body = io.NopCloser(bytes.NewReader(body))
	f.proxy.ServeHTTP(w, r.WithContext(context.WithValue(ctx, forwardingKey{}, state)))
	r.Body = io.NopCloser(bytes.NewReader(body)) // for the next leader

	return !state.unprocessed
}

// responseTimeout returns how long to wait for the leader's response to r. A request to acquire leases may wait at
// the leader for its waitSeconds, which is at most maxWait. This replica does not parse the body, so it allows
// every such request the full maxWait.
func responseTimeout(r *http.Request) time.Duration {
	if r.Method == http.MethodPost && r.URL.Path == leasesPath {
		return forwardTimeout + maxWait
	}
	return forwardTimeout
}

func rewrite(p *httputil.ProxyRequest) {
	if e, ok := p.In.Context().Value(forwardingKey{}).(*forwarding); ok {
		p.SetURL(e.leader)
	}
	// ReverseProxy strips the headers that the client lists in its Connection header. Restore the
	// Idempotency-Key in case it was listed, so that the request stays idempotent.
	if key, ok := p.In.Header[keyHeader]; ok {
		p.Out.Header[keyHeader] = key
	}
	propagation.TraceContext{}.Inject(p.In.Context(), propagation.HeaderCarrier(p.Out.Header))
	p.Out.Header.Set(forwardedHeader, "1")
	p.Out.Header.Set(httpapi.RequestIDHeader, httpapi.RequestID(p.In.Context()))
	// If a reused connection fails, net/http may resend a request, such as a GET or one with an
	// Idempotency-Key. Prevent that by giving every request a body that cannot be rewound.
	p.Out.GetBody = nil
	if p.Out.Body == nil || p.Out.Body == http.NoBody {
		p.Out.Body = io.NopCloser(strings.NewReader(""))
	}
}

// forwardFailed responds to a request that could not be forwarded or got no response. The error tells the client
// whether the leader may have processed the request.
func (s *server) forwardFailed(w http.ResponseWriter, r *http.Request, err error) {
	if e, ok := r.Context().Value(forwardingKey{}).(*forwarding); ok && e.mayWait && isUnprocessed(err) {
		e.unprocessed = true
		return
	}

	switch cause := context.Cause(r.Context()); {
	case errors.Is(cause, context.Canceled):
		return // the client has disconnected
	case errors.Is(cause, lease.ErrStopped):
		outcomeUnknown(w, r, "stopping", "this replica began shutting down")
		return
	case cause != nil:
		err = cause
	}
	s.Log.WarnContext(r.Context(), "the leader did not respond", slog.Any("error", err), slog.String("requestID", httpapi.RequestID(r.Context())))
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		s.fail(w, r, httpapi.BodyTooLarge(tooLarge))
	case isUnprocessed(err):
		noLeader(w, r, "the leader is unreachable and the request was not processed; retry")
	default:
		outcomeUnknown(w, r, "leader_lost", "the connection to the leader was lost")
	}
}

// isUnprocessed reports whether err proves that the leader has not processed a request.
func isUnprocessed(err error) bool {
	network, ok := errors.AsType[*net.OpError](err)

	return errors.Is(err, errLeaderStopped) || (ok && network.Op == "dial")
}

func outcomeUnknown(w http.ResponseWriter, r *http.Request, code, why string) {
	httpapi.RetryAfter(w, time.Second)
	httpapi.RespondError(w, r, http.StatusServiceUnavailable, code,
		why+" before a response arrived, so the outcome is unknown: retry with the same Idempotency-Key, or check GET "+leasesPath)
}

func noLeader(w http.ResponseWriter, r *http.Request, message string) {
	httpapi.RetryAfter(w, time.Second)
	httpapi.RespondError(w, r, http.StatusServiceUnavailable, "no_leader", message)
}

package httpapi

import (
	"context"
	"crypto/rand"
	"net/http"
	"regexp"
)

// RequestIDHeader holds the ID of a request, in the request and in its response.
const RequestIDHeader = "X-Request-Id"

var requestIDPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// Call is the per-request state. It wraps the ResponseWriter and records the request ID, the caller, and the
// status and size of the response.
type Call struct {
	http.ResponseWriter

	ID            string
	Caller        Caller
	Status, Bytes int
	// ErrorCode is the "error" field of the response, or "".
	ErrorCode string
}

type callKey struct{}

// WriteHeader implements http.ResponseWriter.
func (c *Call) WriteHeader(code int) {
	if c.Status == 0 {
		c.Status = code
	}
	c.ResponseWriter.WriteHeader(code)
}

// Write implements http.ResponseWriter.
func (c *Call) Write(p []byte) (int, error) {
	if c.Status == 0 {
		c.Status = http.StatusOK
	}
	n, err := c.ResponseWriter.Write(p)
	c.Bytes += n
	return n, err
}

// Unwrap lets http.ResponseController reach the underlying writer.
func (c *Call) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// Identify assigns a request ID, reusing the client's if it is well-formed.
func Identify(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := &Call{ResponseWriter: w, ID: r.Header.Get(RequestIDHeader)}
		if c.ID == "" || !requestIDPattern.MatchString(c.ID) {
			c.ID = rand.Text()
		}
		w.Header().Set(RequestIDHeader, c.ID)
		next.ServeHTTP(c, r.WithContext(context.WithValue(r.Context(), callKey{}, c)))
	})
}

// CallOf returns the state of a request. Without Identify, its caller has no permissions.
func CallOf(r *http.Request) *Call { return callIn(r.Context()) }

func callIn(ctx context.Context) *Call {
	if c, ok := ctx.Value(callKey{}).(*Call); ok {
		return c
	}
	return &Call{}
}

// CallerOf returns the identity behind a request.
func CallerOf(r *http.Request) *Caller { return &CallOf(r).Caller }

// RequestID returns the ID of a request.
func RequestID(ctx context.Context) string { return callIn(ctx).ID }

package fetch

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"example.com/fairlead/internal/pkg/text"
)

var errIdleTimeout = Temporary("idle timeout: the server sent nothing for too long")

// Listener is an http.RoundTripper with an idle timeout.
type Listener struct {
	Transport http.RoundTripper
	// Silence is the idle timeout. It limits the wait for the response headers and for each read of the body.
	Silence time.Duration
}

// RoundTrip implements http.RoundTripper. Closing the body ends the request.
func (l Listener) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	timer := time.AfterFunc(l.Silence, func() { cancel(errIdleTimeout) })
	resp, err := l.Transport.RoundTrip(req.WithContext(ctx))
	timer.Stop()
	if err != nil {
		err = causeOr(ctx, err)
		cancel(nil)
		return nil, err
	}
	resp.Body = &idleTimeoutBody{ReadCloser: resp.Body, ctx: ctx, cancel: cancel, timer: timer, timeout: l.Silence}
	return resp, nil
}

// causeOr returns the cause of a cancellation, or else err.
func causeOr(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// idleTimeoutBody is a response body with an idle timeout.
type idleTimeoutBody struct {
	io.ReadCloser

	ctx     context.Context // the context of the request
	cancel  context.CancelCauseFunc
	timer   *time.Timer
	timeout time.Duration
}

func (b *idleTimeoutBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.timeout)
	n, err := b.ReadCloser.Read(p)
	b.timer.Stop()
	if err != nil && !errors.Is(err, io.EOF) {
		return n, causeOr(b.ctx, bodyError(err))
	}
	return n, err
}

// bodyError removes the server's text from an error of reading a body.
func bodyError(err error) error {
	if HasClass(err) {
		return err
	}
	return text.SafeHTTPError(err)
}

func (b *idleTimeoutBody) Close() error {
	b.cancel(nil)
	return b.ReadCloser.Close()
}

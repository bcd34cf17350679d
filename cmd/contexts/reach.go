package contexts

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// reachTimeout is how long one of several clusters may take to be found, and again to respond. A sign-in comes before.
const reachTimeout = 5 * time.Second

var errNoResponse = errors.New("no response")

// connection is the result of Connect.
type connection struct {
	client.Options

	// readOnly is Connect's warning that the token can only read, if it has given one.
	readOnly []any
}

// reach signs in and connects. It sets API or Err, and decides whether the context is a duplicate.
func (c *Cluster) reach(ctx context.Context) {
	var found connection

	if c.signIn != nil {
		c.Err = c.signIn()
	}

	if c.Err == nil {
		found, c.Err = c.find(ctx)
	}

	if c.Err == nil {
		found.Patience = -1
		found.Warn = func(message string) { c.Warn("warning:", text.Printable(message)) }
		c.API, c.Err = client.New(found.Options)
	}

	if c.Err != nil {
		c.outcome.access = hasFailed
		c.outcome.failure = c.Err.Error()
	} else if found.readOnly != nil {
		c.outcome.access = canRead
	}

	close(c.reached)

	c.isDuplicate = c.hasSubstitute()
	if found.readOnly != nil && !c.isDuplicate {
		c.Warn(found.readOnly...)
	}
}

// find connects to the API. Meanwhile it identifies the installation, if another context may lead to it too.
func (c *Cluster) find(ctx context.Context) (connection, error) {
	var identifying sync.WaitGroup
	defer identifying.Wait()

	if len(c.sameServer) > 0 {
		identifying.Go(func() { c.outcome.apiPod, _ = within(ctx, reachTimeout, c.identify) }) // an unknown one counts as distinct
	}

	found, err := within(ctx, reachTimeout, func(ctx context.Context) (found connection, err error) {
		found.Options, err = c.Connect(ctx, func(words ...any) { found.readOnly = words })

		return found, err
	})
	if err == nil {
		_, err = within(ctx, reachTimeout, func(ctx context.Context) (struct{}, error) { return struct{}{}, ping(ctx, found.Options) })
	}

	if c.Kube == nil && errors.Is(err, syscall.ECONNREFUSED) {
		return found, errors.New("unreachable: " + c.nothingListens())
	}

	if err != nil {
		return found, fmt.Errorf("unreachable: %w", err)
	}

	return found, nil
}

// within returns after timeout even if do has not, because a kubeconfig's credential plugin cannot be canceled.
func within[T any](ctx context.Context, timeout time.Duration, do func(context.Context) (T, error)) (none T, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w within %s", errNoResponse, timeout))
	defer cancel()

	var result T

	done := make(chan error, 1)

	go func() {
		var err error

		result, err = do(ctx)
		done <- err
	}()

	select {
	case err := <-done:
		if ctx.Err() == nil { // otherwise, err may be any consequence of the timeout
			return result, err
		}
	case <-ctx.Done():
	}

	return none, context.Cause(ctx)
}

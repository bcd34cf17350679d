package conn

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"
)

// ErrWritesFail means that Temporal answers, but cannot store anything.
var ErrWritesFail = errors.New("signals and other writes fail; check Temporal's database and its disk")

const (
	// minWriteOutage is how long writes must have failed, so that one slow request raises no alarm.
	minWriteOutage = 10 * time.Second
	// maxWriteRetryGap exceeds the starter's delay between two attempts. After it, no write is waiting any more.
	maxWriteRetryGap = 2 * time.Minute
)

// writeMethod matches the calls that succeed only if Temporal has written to its database.
var writeMethod = regexp.MustCompile(`^((Signal|Start|SignalWithStart)WorkflowExecution|RespondActivityTask(Completed|Failed))$`)

// Writes records whether a client's writes succeed. It sends no request of its own, so it adds no history events. It is safe
// for concurrent use.
type Writes struct {
	mu sync.Mutex
	// failure is nil if the last write succeeded. Otherwise writes have failed from first to last.
	failure     error
	first, last time.Time
}

// Intercept is a grpc.UnaryClientInterceptor.
func (w *Writes) Intercept(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := invoke(ctx, method, request, reply, cc, options...)
	name := path.Base(method)
	isWrite := writeMethod.MatchString(name)

	// The checks of the connection report an unreachable Temporal, and show at once when it is back.
	unreachable := err != nil && (name == "DescribeNamespace" || cc.GetState() != connectivity.Ready)

	w.mu.Lock()
	defer w.mu.Unlock()

	switch {
	case unreachable, isWrite && err == nil:
		w.failure = nil
	case isWrite && isServerFault(err):
		if w.failure == nil || time.Since(w.last) > maxWriteRetryGap {
			w.first = time.Now()
		}

		w.failure = err
		w.last = time.Now()
	}

	return err
}

// Err returns ErrWritesFail, with the latest error, while all writes fail.
func (w *Writes) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.failure == nil || w.last.Sub(w.first) < minWriteOutage || time.Since(w.last) > maxWriteRetryGap {
		return nil
	}

	return fmt.Errorf("%w: %w", ErrWritesFail, w.failure)
}

// isServerFault is false for an error that concerns one request or workflow, such as a missing or a busy one.
func isServerFault(err error) bool {
	code := status.Code(err)

	return code == codes.DeadlineExceeded || code == codes.Unavailable || code == codes.Internal || code == codes.Unknown
}

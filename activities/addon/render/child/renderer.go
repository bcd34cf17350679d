// Package child renders charts in subprocesses, so that a template that hangs or crashes fails
// only its own add-on.
package child

import (
	"cmp"
	"context"
	"io"
	"sync"
	"time"

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
	"example.com/fairlead/internal/addons/chartjob"
	"example.com/fairlead/internal/addons/isolate"
)

// Reasons why a child process exits before it completes a render.
var (
	// ErrRecursion means that the chart overflowed the stack.
	ErrRecursion = isolate.ErrRecursion
	// ErrMemory means that the render exceeded Renderer.MaxMemory.
	ErrMemory = isolate.ErrMemory
	// ErrTime means that the render exceeded Renderer.Timeout.
	ErrTime = isolate.ErrTime
	// ErrEnded means that the child exited for another reason, which need not be the chart's fault.
	ErrEnded = isolate.ErrEnded
)

// Serve handles the requests that the parent process's Renderer sends. It returns when its input is closed, even
// during a render. Run it only in a dedicated process, because it changes global state: it limits the stack and the
// heap, and disables the standard logger, to which Helm writes chart values.
func Serve(in io.Reader, out io.Writer) error { return isolate.Serve(in, out) }

// Renderer renders charts in child processes, which it starts on demand and reuses. Requests are sent through
// standard input, because they may contain secrets.
type Renderer struct {
	// Command is the program and arguments of a child. The program must call Serve.
	Command []string
	// Timeout limits one render; default 1 minute. It is extended for a render that gets little CPU time.
	Timeout time.Duration
	// MaxMemory is the memory in bytes above which a child is killed; default 512 MiB. It is enforced only on
	// Linux.
	MaxMemory int64
	// Idle is how long an unused child keeps running; default 30 seconds.
	Idle time.Duration
	// Renders is the number of renders after which a child is replaced; default 200.
	Renders int

	once sync.Once
	pool *isolate.Pool
}

// Chart renders a packaged chart in a child, which runs render.Chart and then render.Result.Set. Digests are
// computed in the parent process, so the child never receives the secret key that req.Hash uses. If the child
// crashes or exceeds a limit, the error wraps ErrRecursion, ErrMemory, ErrTime or ErrEnded.
func (r *Renderer) Chart(
	ctx context.Context, archive []byte, req render.Request,
) (set manifest.Set, answers []render.Answer, digest render.Digest, err error) {
	return chartjob.Renderer{Pool: r.children()}.Chart(ctx, archive, req)
}

// Close stops the idle children. They also exit when this process does.
func (r *Renderer) Close() { r.children().Close() }

func (r *Renderer) children() *isolate.Pool {
	r.once.Do(func() { r.pool = &isolate.Pool{Command: r.Command, Limits: r.limits, Idle: r.Idle, Renders: r.Renders} })
	return r.pool
}

func (r *Renderer) limits() isolate.Limits {
	l := isolate.EnabledChartLimits()
	l.Timeout = cmp.Or(r.Timeout, l.Timeout)
	l.Memory = cmp.Or(r.MaxMemory, l.Memory)

	return l
}

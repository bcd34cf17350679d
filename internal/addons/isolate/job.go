package isolate

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

// parkAfter is how long a child waits for one answer, such as a download, before it is stopped to free its slot.
const parkAfter = 500 * time.Millisecond

// None is the type of a job's result, question or answer if it has none.
type None struct{}

// Ask answers a job's question in the parent process. The answer is delivered even with an error.
type Ask[Q, A any] func(Q) (A, error)

// Job is a function that runs in a child. Its four types must survive JSON, so text that may not be UTF-8 is a []byte.
type Job[In, Out, Q, A any] struct {
	Name string
	// Chart selects the limits for charts instead of those for builds. A chart's questions are about the live cluster,
	// so their answers are never reused, and the child waits for them.
	Chart bool
	// Small replaces the memory limit for charts with a lower, fixed one.
	Small bool
	// Classes are the sentinel errors that errors.Is recognizes across the processes, in addition to commonClasses.
	Classes []error
	// Cheap, if set, selects the questions that can be answered again at little cost. Their answers are not retained
	// while the job waits for memory or a slot.
	Cheap func(Q) bool
	// Run does the work. It may be stopped and run again. Its result is delivered even with an error.
	Run func(context.Context, In, Ask[Q, A]) (Out, error)
}

// Call runs the job in a child, and calls ask for its questions. Before Enable, it calls Run directly.
func (j Job[In, Out, Q, A]) Call(ctx context.Context, in In, ask Ask[Q, A]) (Out, error) {
	return j.CallIn(ctx, nil, j.Name, in, func(_ context.Context, q Q) (A, error) { return ask(q) })
}

// CallIn is Call with a pool, which may be nil, and the job's name in errors. The context of ask ends with the attempt.
func (j Job[In, Out, Q, A]) CallIn(ctx context.Context, pool *Pool, name string, in In, ask func(context.Context, Q) (A, error)) (out Out, _ error) {
	askWith := func(ctx context.Context) Ask[Q, A] {
		return func(q Q) (A, error) { return ask(ctx, q) }
	}

	switch all := enabled.Load(); {
	case pool != nil:
	case all == nil:
		return j.Run(ctx, in, askWith(ctx))
	case j.Small:
		pool = all.small
	case j.Chart:
		pool = all.charts
	default:
		pool = all.builds
	}

	body, err := json.Marshal(in)
	if err != nil {
		return out, fmt.Errorf("%s: %w", name, err)
	}

	redact, wantWarnings := ctx.Value(redactKey{}).(func(string) string)
	c := call{request: frame{Job: j.Name, Body: body, WantWarnings: wantWarnings}, live: j.Chart, cheap: memo{}, costly: memo{}}

	task := func(ctx context.Context, p *Process) error {
		err := c.exchange(p, handler(j.Classes, askWith(ctx)))

		if !errors.Is(context.Cause(ctx), errParked) {
			clear(c.cheap)
		}

		return err
	}

	switch err := pool.Run(ctx, fmt.Sprint(j.Name, sha256.Sum256(body)), task); {
	case errors.Is(err, ErrEnded):
		return out, fetch.Temporary("%s: %w", name, err)
	case err != nil:
		return out, fmt.Errorf("%s: %w", name, err)
	}

	if wantWarnings {
		c.reply.Warnings.show(redact)
	}

	return decode[Out](j.Classes, c.reply)
}

// call is the parent's state for one job.
type call struct {
	request, reply frame
	// Unless the answers are live, a repeated attempt gets the earlier ones, so that it makes progress and repeats no
	// side effect.
	live          bool
	cheap, costly memo
}

// exchange sends the request, and answers the child's questions until it replies.
func (c *call) exchange(p *Process, ask func(frame) frame) error {
	began := time.Now()
	c.request.HeapLimit = p.heapLimit
	c.request.Ceiling = p.ceiling

	for next := c.request; ; {
		if err := p.encoder.Encode(next); err != nil {
			return err
		}

		c.reply = frame{}

		err := p.decoder.Decode(&c.reply)
		if err != nil || c.reply.Done {
			return err
		}

		p.Waiting.Store(true)
		next = c.answer(ask, time.Since(began), p.abort)
		p.Waiting.Store(false)
	}
}

// answer answers the question in c.reply, and aborts the attempt if that is slow.
func (c *call) answer(ask func(frame) frame, worked time.Duration, abort context.CancelCauseFunc) frame {
	if c.live {
		return ask(c.reply)
	}

	// The work so far is lost, so it is worth a wait of the same length.
	park := time.AfterFunc(max(parkAfter, worked), func() { abort(errParked) })
	defer park.Stop()

	if c.reply.Cheap {
		return c.cheap.answer(c.reply, ask)
	}

	return c.costly.answer(c.reply, ask)
}

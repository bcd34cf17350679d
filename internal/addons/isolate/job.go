package isolate

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"example.com/fairlead/activities/fetch"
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
	// Chart selects the limits for charts instead of those for builds.
	Chart bool
	// Classes are the sentinel errors that errors.Is recognizes across the processes, in addition to commonClasses.
	Classes []error
	// Run does the work. It may be stopped and run again. Its result is delivered even with an error.
	Run func(context.Context, In, Ask[Q, A]) (Out, error)
}

// Call runs the job in a child, and calls ask once for each distinct question. Before Enable, it calls Run directly.
func (j Job[In, Out, Q, A]) Call(ctx context.Context, in In, ask Ask[Q, A]) (out Out, _ error) {
	all := enabled.Load()
	if all == nil {
		return j.Run(ctx, in, ask)
	}

	pool := all.builds
	if j.Chart {
		pool = all.charts
	}

	body, err := json.Marshal(in)
	if err != nil {
		return out, fmt.Errorf("%s: %w", j.Name, err)
	}

	redact, wantWarnings := ctx.Value(redactKey{}).(func(string) string)

	// A repeated attempt gets the earlier answers, so that it makes progress and repeats no side effect.
	c := call{request: frame{Job: j.Name, Body: body, WantWarnings: wantWarnings}, answer: memoize(handler(j.Classes, ask))}

	switch err := pool.Run(ctx, fmt.Sprint(j.Name, sha256.Sum256(body)), c.exchange); {
	case errors.Is(err, ErrEnded):
		return out, fetch.Temporary("%s: %w", j.Name, err)
	case err != nil:
		return out, fmt.Errorf("%s: %w", j.Name, err)
	}

	if wantWarnings {
		c.reply.Warnings.show(redact)
	}

	return decode[Out](j.Classes, c.reply)
}

// call is the parent's state for one job.
type call struct {
	request, reply frame
	answer         func(frame) frame
}

// exchange sends the request, and answers the child's questions until it replies.
func (c *call) exchange(_ context.Context, p *Process) error {
	began := time.Now()

	for next := c.request; ; {
		c.reply = frame{}
		if err := errors.Join(p.encoder.Encode(next), p.decoder.Decode(&c.reply)); err != nil || c.reply.Done {
			return err
		}

		// The work so far is lost, so it is worth a wait of the same length.
		abort := p.abort
		park := time.AfterFunc(max(parkAfter, time.Since(began)), func() { abort(errParked) })

		p.Waiting.Store(true)
		next = c.answer(c.reply)
		p.Waiting.Store(false)
		park.Stop()
	}
}

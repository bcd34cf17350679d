package git

import (
	"context"
	"io"
)

// Waiting returns the number of callers that are waiting for a fetch.
func (r *Reader) Waiting() int { return r.flights.Waiting() }

// Held returns the number of clones in use.
func (r *Reader) Held() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.held)
}

// Measure checks a pack against the size limits.
func (r *Reader) Measure(ctx context.Context, pack io.ReadSeeker) error {
	r.once.Do(r.prepare)
	_, err := r.checkSizes(ctx, pack)
	return err
}

package sweep

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/wire"
)

// maxConcurrent limits the concurrent calls of forEach.
const maxConcurrent = 8

// forEach calls the function do concurrently for every ref, and continues after failures. It returns the number of
// calls that succeeded, and an error that wraps the first failure and gives the number of failures.
func forEach(ctx context.Context, refs []wire.ProxyRef, do func(context.Context, wire.ProxyRef) error) (done int, err error) {
	var mu sync.Mutex
	var first error
	var group errgroup.Group
	group.SetLimit(maxConcurrent)
	for _, ref := range refs {
		group.Go(func() error {
			err := do(ctx, ref)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				done++
			} else if first == nil {
				first = err
			}
			return nil
		})
	}
	_ = group.Wait() // The goroutines always return nil.
	if first != nil {
		return done, fmt.Errorf("%d of %d failed; first error: %w", len(refs)-done, len(refs), first)
	}
	return done, nil
}

// truncate shortens s to at most size bytes of valid UTF-8.
func truncate(s string, size int) string {
	return strings.ToValidUTF8(text.Head(s, size, ""), "")
}

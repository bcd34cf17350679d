package child_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/child"
)

func TestChildThatDoesNotAnswerIsDownAndRestarted(t *testing.T) {
	t.Parallel()

	// Each check waits for its result, so the test decides how many there are.
	results := make(chan error)
	spec := shell("server", "exec sleep 1000")
	spec.CheckEvery = time.Millisecond
	spec.Check = func(context.Context) error { return <-results }

	g := supervised(t, t.TempDir())
	start(t, g, spec)

	defer close(results)

	fail := func(times int) {
		for range times {
			results <- errors.New("timeout")
		}
	}

	fail(17)
	awaitStatus(t, g, "the child is down", func(s child.Status) bool { return !s.Up && s.Unanswered != nil })

	results <- nil

	awaitStatus(t, g, "an answer ends the outage", func(s child.Status) bool { return s.Up && s.Restarts == 0 })

	// A restart that does not help doubles the deadline. One more check may begin while the child is being killed.
	for _, want := range []struct {
		checks int
		exit   string
	}{{18, "it failed 18 health checks"}, {36, "it failed 36 health checks"}} {
		fail(want.checks)
		awaitStatus(t, g, "the child is restarted", func(s child.Status) bool {
			select {
			case results <- errors.New("connection reset"):
			default:
			}

			return strings.HasPrefix(s.LastExit, want.exit)
		})
	}
}

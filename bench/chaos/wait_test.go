package main

import (
	"context"
	"errors"
	"testing"

	"example.com/fairlead/bench/internal/harness/history"
)

func TestRetryReportsTheLastCompleteAttempt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	attempts := 0

	err := retry(ctx, "export", func(attempt context.Context) error {
		attempts++
		if attempts == 1 {
			return history.ErrOpen
		}

		cancel()

		return attempt.Err()
	})
	if !errors.Is(err, history.ErrOpen) {
		t.Errorf("error = %v, want %v", err, history.ErrOpen)
	}
}

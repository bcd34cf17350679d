package main

import (
	"context"
	"errors"
	"testing"

	"example.com/fairlead/bench/internal/harness"
)

func TestRetryReportsTheLastCompleteAttempt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	attempts := 0

	err := retry(ctx, "export", func(attempt context.Context) error {
		attempts++
		if attempts == 1 {
			return harness.ErrWorkflowOpen
		}

		cancel()

		return attempt.Err()
	})
	if !errors.Is(err, harness.ErrWorkflowOpen) {
		t.Errorf("error = %v, want %v", err, harness.ErrWorkflowOpen)
	}
}

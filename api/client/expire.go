package client

import (
	"context"
	"fmt"
	"net/http"
)

// ActionLease means that an operator ended a lease in the console, or another client's lease through the API.
const ActionLease = "lease"

// Expire frees a lease's slot like Release, but the lease accepts reports for 10 more minutes.
func (c *Client) Expire(ctx context.Context, id string) error {
	if _, err := c.do(ctx, call{method: http.MethodPost, path: leasePath(id) + "/expire"}); err != nil {
		return fmt.Errorf("expire lease %s: %w", id, err)
	}
	return nil
}

package client

import (
	"context"
	"fmt"
	"net/http"
)

// Expire frees a lease's slot like Release, but the lease accepts reports for 10 more minutes.
func (c *Client) Expire(ctx context.Context, id string) error {
	if _, err := c.do(ctx, call{method: http.MethodPost, path: leasePath(id) + "/expire"}); err != nil {
		return fmt.Errorf("expire lease %s: %w", id, err)
	}
	return nil
}

package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// maxCooldown is the longest cooldown that the API starts on request.
const maxCooldown = 24 * time.Hour

// StartCooldown starts or extends a cooldown, during which the proxy is not leased for cooldown.Target. The
// cooldown lasts until cooldown.Until, but at least one second and at most 24 hours. If cooldown.Strikes is
// positive, the cooldown is recorded as a ban, and the first lease after it is a trial that tests whether the ban
// is over. The cooldown is attributed to cooldown.SetBy, and one that ends later is retained. StartCooldown requires the operator scope.
func (c *Client) StartCooldown(ctx context.Context, namespace, name string, cooldown Cooldown) error {
	body := struct {
		Target  string `json:"target"`
		Seconds int64  `json:"seconds"`
		Strikes int    `json:"strikes,omitempty"`
	}{cooldown.Target, int64(min(max(time.Until(cooldown.Until), time.Second), maxCooldown) / time.Second), cooldown.Strikes}
	path := "/v1/proxies/" + url.PathEscape(namespace) + "/" + url.PathEscape(name) + "/cooldowns?setBy=" + url.QueryEscape(cooldown.SetBy)

	if _, err := c.do(ctx, call{method: http.MethodPost, path: path, body: body}); err != nil {
		return fmt.Errorf("start a cooldown of proxy %s/%s: %w", namespace, name, err)
	}
	return nil
}

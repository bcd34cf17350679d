package client

import (
	"context"
	"errors"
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
// is over. A cooldown that ends later is retained, which is not an error. StartCooldown requires the operator scope.
func (c *Client) StartCooldown(ctx context.Context, namespace, name string, cooldown Cooldown) error {
	body := struct {
		Target  string `json:"target"`
		Seconds int64  `json:"seconds"`
		Strikes int    `json:"strikes,omitempty"`
	}{cooldown.Target, int64(min(max(time.Until(cooldown.Until), time.Second), maxCooldown) / time.Second), cooldown.Strikes}
	path := "/v1/proxies/" + url.PathEscape(namespace) + "/" + url.PathEscape(name) + "/cooldowns"

	_, err := c.do(ctx, call{method: http.MethodPost, path: path, body: body})
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.Code == "longer_cooldown" {
		return nil
	}

	if err != nil {
		return fmt.Errorf("start a cooldown of proxy %s/%s: %w", namespace, name, err)
	}
	return nil
}

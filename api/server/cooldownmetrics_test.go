package server_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCooldownsAreCountedByEntryAndCause(t *testing.T) {
	c := newConfigurable(t, "targets: [{target: shop.example, includeSubdomains: true, plain: true}]\n")

	// Prometheus sees an increase only in a series that it has seen before.
	c.change("GET /metrics", "", 200, `fairlead_cooldowns_total{cause="banned",site="shop.example"} 0`)

	// A repeated report starts no further cooldown.
	for target, result := range map[string]string{"a.shop.example": "banned", "b.shop.example": "banned", "shop.example": "rate_limited", "other.test": "banned"} {
		id := c.change("POST /v1/leases", `{"target":"`+target+`"}`, 201, "").field(t, "leaseID").(string)

		for range 2 {
			c.change("POST /v1/leases/"+id+"/report", `{"result":"`+result+`"}`, 204, "")
		}

		c.change("DELETE /v1/leases/"+id, "", 204, "")
	}

	c.change("POST /v1/proxies/crawl/demo/cooldowns", `{"target":"c.shop.example","seconds":60}`, 201, "")

	want := []string{
		`{cause="banned",site="*"} 1`,
		`{cause="banned",site="shop.example"} 2`,
		`{cause="operator",site="shop.example"} 1`,
		`{cause="rate_limited",site="shop.example"} 1`,
	}
	started := slices.DeleteFunc(c.cooldownSeries(), func(series string) bool { return strings.HasSuffix(series, " 0") })

	if diff := cmp.Diff(want, started); diff != "" {
		t.Errorf("cooldowns (-want +got):\n%s", diff)
	}

	c.change("DELETE /v1/targets/shop.example", "", 200, "")

	want = []string{`{cause="banned",site="*"} 1`, `{cause="operator",site="*"} 0`, `{cause="rate_limited",site="*"} 0`}
	if diff := cmp.Diff(want, c.cooldownSeries()); diff != "" {
		t.Errorf("cooldowns without the entry (-want +got):\n%s", diff)
	}
}

func (c *configurable) cooldownSeries() (all []string) {
	for line := range strings.SplitSeq(c.change("GET /metrics", "", 200, "").text, "\n") {
		if series, found := strings.CutPrefix(line, "fairlead_cooldowns_total"); found {
			all = append(all, series)
		}
	}

	return all
}

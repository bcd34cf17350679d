package gcp_test

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"sync/atomic"
	"testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/gcp"
	"example.com/fairlead/activities/provider/providertest"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/gce"
)

const zone = "europe-west1-b"

// cloud is an emulator whose traffic is validated against the discovery document.
type cloud struct {
	*gce.Emulator
	tb         testing.TB
	lastInsert atomic.Pointer[gce.Exchange]
}

// overrides change the provider's settings; nil restores a default.
type overrides map[string]any

func TestContract(t *testing.T) {
	t.Parallel()
	providertest.Run(t, func(t *testing.T) providertest.Harness {
		t.Parallel()
		c := newCloud(t)
		h := project{t, gce.Project, zone, c.Settings()}.harness()
		h.Left, h.Kill = c.Resources, c.kill
		h.Silence = func(_ *testing.T, id provider.ID) (string, func()) {
			c.SetUnreachable(zone, true)
			return id.Place, func() { c.SetUnreachable(zone, false) }
		}
		return h
	})
}

func baseHarness() providertest.Harness {
	return providertest.Harness{
		Place:     gce.Project + "/" + zone,
		Spec:      crawl.ProxySpec{GCP: &crawl.GCPSettings{Zone: zone, MachineType: "e2-micro", Image: gce.Image}},
		HasNoHalt: "Compute Engine restarts or terminates the instances of a failed host itself",
	}
}

func request(uid string) provider.Request { return baseHarness().Request(providertest.Cluster, uid) }

func newCloud(tb testing.TB) *cloud {
	tb.Helper()
	d, err := loadDiscovery()
	if err != nil {
		tb.Fatal(err)
	}
	e, err := gce.Start(tb.TempDir())
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(e.Close)
	c := &cloud{Emulator: e, tb: tb}
	e.Observe(func(x gce.Exchange) {
		if err := d.validate(x); err != nil {
			tb.Errorf("%s %s violates the discovery document: %v", x.HTTPMethod, x.URL, err)
		}
		if x.Method == "instances.insert" {
			c.lastInsert.Store(&x)
		}
	})
	return c
}

func (c *cloud) open(clusterID string, changes overrides) provider.Provider {
	c.tb.Helper()
	var settings overrides
	if err := json.Unmarshal([]byte(c.Settings()), &settings); err != nil {
		c.tb.Fatal(err)
	}
	maps.Copy(settings, changes)
	block, _ := json.Marshal(settings)
	p, err := gcp.Builder(clusterID)("gcp", block)
	if err != nil {
		c.tb.Fatal(err)
	}
	return p
}

func (c *cloud) provider() provider.Provider { return c.open(providertest.Cluster, nil) }

// inject applies a fault to the next n calls of a method.
func (c *cloud) inject(method string, n int, fault gce.Fault) {
	c.SetFaults(func(call gce.Call) gce.Fault {
		if call.Method != method || n == 0 {
			return gce.Fault{}
		}
		n--
		return fault
	})
}

// kill interrupts the call after a number of requests.
func (c *cloud) kill(t *testing.T, call providertest.Call, req provider.Request, requests int) bool {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.SetFaults(func(gce.Call) gce.Fault {
		if requests--; requests >= 0 {
			return gce.Fault{}
		}
		cancel()
		return gce.Fault{Status: http.StatusServiceUnavailable}
	})
	defer c.SetFaults(nil)
	err := call.Make(ctx, c.provider(), req)
	if err != nil && ctx.Err() == nil {
		t.Fatal(err)
	}
	return err == nil
}

package hetzner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	"example.com/fairlead/activities/provider/providertest"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	fake "example.com/fairlead/deploy/local/fakes/hetzner"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestContract(t *testing.T) {
	t.Parallel()
	providertest.Run(t, func(t *testing.T) providertest.Harness {
		t.Parallel()
		c := fake.New(fake.Options{Boot: 5 * time.Millisecond, Detach: 5 * time.Millisecond})
		t.Cleanup(c.Close)
		api := httptest.NewServer(c)
		t.Cleanup(api.Close)
		p := project{t, "fsn1", fmt.Sprintf(`"endpoint": "%s/v1", "tokenFile": %q, "requestsPerHour": 3600000`, api.URL, tokenFile(t, fake.Token))}
		h := p.harness()
		h.Left = c.Resources
		// A step is one request.
		h.Kill = func(t *testing.T, call providertest.Call, req provider.Request, requests int) bool {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			c.SetFaults(func(string) fake.Fault {
				if requests--; requests >= 0 {
					return fake.Fault{}
				}
				cancel()
				return fake.Fault{Code: "unavailable"}
			})
			defer c.SetFaults(nil)
			err := call.Make(ctx, p.open(providertest.Cluster), req)
			if err != nil && ctx.Err() == nil {
				t.Fatal(err)
			}
			return err == nil
		}
		return h
	})
}

// project builds the contract harness from API calls only, so that the fake and a real project share it.
type project struct {
	t                  *testing.T
	location, settings string
}

func (p project) open(clusterID string) provider.Provider {
	built, err := Builder(clusterID)("contract-test", fmt.Appendf(nil, `{"locations": [%q], "allowedClients": ["192.0.2.1/32"], %s}`, p.location, p.settings))
	if err != nil {
		p.t.Fatal(err)
	}
	return built
}

func (p project) harness() providertest.Harness {
	api, ctx := p.open(providertest.Cluster).(*backend).api, context.Background()
	get := func(name string) *hcloud.Server {
		server, _, err := api.Server.GetByName(ctx, name)
		if err != nil {
			p.t.Fatal(err)
		}
		return server
	}
	places, err := p.open(providertest.Cluster).Places(ctx, "", &crawl.ProxySpec{})
	if err != nil {
		p.t.Fatal(err)
	}
	h := providertest.Harness{New: p.open, Place: places[0], HasNoSilence: "one list covers all locations, and fails as a whole"}
	h.Serves = func(inst provider.Instance) bool { return get(inst.Name).Status == hcloud.ServerStatusRunning }
	h.Halt = func(t *testing.T, id provider.ID) {
		eventually.Until(t, "the server accepts the action", func() bool {
			_, _, err := api.Server.Poweroff(ctx, get(id.Name))
			return err == nil
		})
	}
	h.Stop = func(t *testing.T, id provider.ID) {
		server := get(id.Name)
		resource := hcloud.FirewallResource{Type: hcloud.FirewallResourceTypeServer, Server: &hcloud.FirewallResourceServer{ID: server.ID}}
		if _, _, err := api.Firewall.RemoveResources(ctx, &server.PublicNet.Firewalls[0].Firewall, []hcloud.FirewallResource{resource}); err != nil {
			t.Fatal(err)
		}
	}
	h.Foreign = func(t *testing.T, id provider.ID) func() bool {
		other := p.open(providertest.OtherCluster)
		_, err := other.Create(ctx, h.Request(providertest.OtherCluster, "a"))
		if err := errors.Join(err, other.Disown(ctx, id)); err != nil {
			t.Fatal(err)
		}
		before := get(id.Name)
		return func() bool {
			after := get(id.Name)
			return after != nil && after.ID == before.ID && maps.Equal(after.Labels, before.Labels)
		}
	}
	h.Left = func() []string { return slices.Collect(maps.Keys(p.resources(api))) }
	// Each step quadruples the time that the call gets.
	h.Kill = func(t *testing.T, call providertest.Call, req provider.Request, steps int) bool {
		if steps > 7 {
			t.Fatalf("%s never succeeds", call)
		}
		ctx, cancel := context.WithTimeout(ctx, 50*time.Millisecond<<(2*steps))
		defer cancel()
		return call.Make(ctx, p.open(providertest.Cluster), req) == nil
	}
	p.t.Cleanup(func() {
		eventually.Within(p.t, "the test's resources are deleted", 4*time.Minute, func() bool {
			left := p.resources(api)
			for _, remove := range left {
				remove()
			}
			return len(left) == 0
		})
	})
	return h
}

// resources returns a function that tries to delete each server and firewall of the contract suite, and no others.
func (p project) resources(api *hcloud.Client) map[string]func() {
	ctx, found := context.Background(), map[string]func(){}
	servers, serversErr := api.Server.All(ctx)
	firewalls, firewallsErr := api.Firewall.AllWithOpts(ctx, hcloud.FirewallListOpts{ListOpts: hcloud.ListOpts{LabelSelector: cloud.MarkProvider + "=contract-test"}})
	if err := errors.Join(serversErr, firewallsErr); err != nil {
		p.t.Fatal(err)
	}
	for _, s := range servers {
		if slices.ContainsFunc(strings.Fields("a theirs ours-0 ours-1 ours-2"), func(uid string) bool { return s.Name == provider.InstanceName(uid) }) {
			found[s.Name] = func() { _, _, _ = api.Server.DeleteWithResult(ctx, s) }
		}
	}
	for _, f := range firewalls {
		found[f.Name] = func() { _, _ = api.Firewall.Delete(ctx, f) }
	}
	return found
}

func tokenFile(t *testing.T, token string) string {
	path := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(path, []byte(token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

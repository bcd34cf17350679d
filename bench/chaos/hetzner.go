package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/hetzner"
)

const cloudHiddenServer = "server visible late"

var hetznerKind = cloudKind{
	start: startHetzner,
	spec:  func(spec *crawl.ProxySpec, _ int) { spec.Hetzner = &crawl.HetznerSettings{} },
	edit: func(spec *crawl.ProxySpec) {
		spec.Hetzner.ServerType = map[string]string{"": "cpx22", "cpx22": "ccx13"}[spec.Hetzner.ServerType]
	},
	faults: []string{cloudLostReply, cloudRateLimit, cloudSlow, cloudLate, cloudHiddenServer, cloudStockout, cloudError, cloudPreempted},
}

var hetznerFaults = map[string]hetzner.Fault{
	cloudLostReply:    {LoseReply: true},
	cloudRateLimit:    {Code: "rate_limit_exceeded"},
	cloudSlow:         {Slow: 5 * time.Second},
	cloudLate:         {Late: 100 * time.Second},
	cloudHiddenServer: {LoseReply: true, Hidden: 100 * time.Second},
	cloudStockout:     {ActionError: "resource_unavailable"},
	cloudError:        {ActionError: "action_failed"},
}

var (
	hetznerCreateFaults = append([]weighted[string]{{5, cloudHiddenServer}}, insertFaults...)
	hetznerChangeFaults = []weighted[string]{{88, ""}, {10, cloudLostReply}, {2, cloudRateLimit}}
)

type hetznerCloud struct {
	*hetzner.Cloud
	url, tokenFile string
}

func startHetzner(ctx context.Context, dir string, pick faultPicker) (fakeCloud, error) {
	tokenFile := filepath.Join(dir, "hetzner.token")
	if err := os.WriteFile(tokenFile, []byte(hetzner.Token), 0o600); err != nil {
		return nil, err
	}
	cloud := hetzner.New(hetzner.Options{Boot: 200 * time.Millisecond, Detach: 500 * time.Millisecond})
	cloud.SetFaults(func(route string) hetzner.Fault {
		choices := hetznerChangeFaults
		if route == "POST /servers" {
			choices = hetznerCreateFaults
		} else if strings.HasPrefix(route, "GET ") {
			choices = otherAPIFaults
		}
		return hetznerFaults[pick(route, choices)]
	})
	api := httptest.NewServer(cloud)
	context.AfterFunc(ctx, api.Close)
	context.AfterFunc(ctx, cloud.Close)
	return hetznerCloud{cloud, api.URL, tokenFile}, nil
}

func (c hetznerCloud) Settings() string {
	return fmt.Sprintf(`{"endpoint": "%s/v1", "tokenFile": %q, "locations": ["fsn1", "nbg1", "hel1", "ash", "hil"], "allowedClients": ["127.0.0.0/8"], `+
		`"requestsPerHour": 72000, "stockoutCooldown": "0s"}`, c.url, c.tokenFile)
}

func (c hetznerCloud) machines() (all []machine) {
	for _, s := range c.Servers() {
		all = append(all, machine{s.Name, s.Labels["fairlead-project"] + "/" + s.Location.Name, s.Status == "running", s.Labels})
	}
	return all
}

func (c hetznerCloud) preempt(name string) bool { return c.PowerOff(name) }

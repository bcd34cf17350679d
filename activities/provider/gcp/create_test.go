package gcp_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/secrets"
)

func (c *cloud) create(req provider.Request) provider.Instance {
	c.tb.Helper()
	inst, err := c.provider().Create(c.tb.Context(), req)
	if err != nil {
		c.tb.Fatal(err)
	}
	return inst
}

func TestEverySpecFieldReachesTheAPI(t *testing.T) {
	t.Parallel()
	c, req := newCloud(t), request("a")
	req.UserData, req.Spec.Port = []byte("\x1f\x8b"), 8080
	req.Spec.GCP = &crawl.GCPSettings{
		Zones: []string{zone}, MachineType: "e2-small", Image: "debian-cloud/debian-12", DiskSizeGB: 20, Network: "crawl", Subnetwork: "egress",
		Tags: []string{"proxy"}, Spot: true, ServiceAccount: "vm@example.com", Scopes: []string{"logging.write"}, Address: "static", IPv6: true, ShieldedVM: true,
	}
	inst := c.create(req)
	expected := fmt.Sprintf(`{
		"name": %q, "machineType": "zones/europe-west1-b/machineTypes/e2-small", "tags": {"items": ["proxy"]},
		"labels": {"fairlead-cluster": %q, "fairlead-provider": "gcp", "fairlead-namespace": "crawlers", "fairlead-uid": "a",
			"fairlead-incarnation": "1", "fairlead-hash": "v1_0123456789abcdef", "fairlead-port": "8080"},
		"metadata": {"items": [{"key": "fairlead-proxy", "value": "proxy-of-a"}, {"key": "user-data-encoding", "value": "base64"}, {"key": "user-data", "value": "H4s="}]},
		"disks": [{"boot": true, "autoDelete": true, "initializeParams": {"sourceImage": "projects/debian-cloud/global/images/family/debian-12", "diskSizeGb": "20"}}],
		"networkInterfaces": [{"network": "global/networks/crawl", "subnetwork": "regions/europe-west1/subnetworks/egress", "stackType": "IPV4_IPV6",
			"accessConfigs": [{"name": "External NAT", "type": "ONE_TO_ONE_NAT", "natIP": %q}],
			"ipv6AccessConfigs": [{"name": "External IPv6", "type": "DIRECT_IPV6", "networkTier": "PREMIUM"}]}],
		"scheduling": {"provisioningModel": "SPOT", "instanceTerminationAction": "STOP", "onHostMaintenance": "TERMINATE", "automaticRestart": false},
		"serviceAccounts": [{"email": "vm@example.com", "scopes": ["https://www.googleapis.com/auth/logging.write"]}],
		"shieldedInstanceConfig": {"enableSecureBoot": true, "enableVtpm": true, "enableIntegrityMonitoring": true}
	}`, req.Name, providertest.Cluster, inst.Host)
	var want, got any
	if err := errors.Join(json.Unmarshal([]byte(expected), &want), json.Unmarshal(c.lastInsert.Load().Request, &got)); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestInvalidSpecIsPermanentAndCanBeDeleted(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	for want, change := range map[string]func(*provider.Request){
		"spec.gcp.zone or":     func(r *provider.Request) { r.Spec.GCP = nil },
		"is not a zone":        func(r *provider.Request) { r.Spec.GCP.Zone = "europe-west1" },
		"Unknown zone":         func(r *provider.Request) { r.Place = gce.Project + "/europe-west1-z" },
		"spec.gcp.machineType": func(r *provider.Request) { r.Spec.GCP.MachineType = "" },
		"resource.machineType": func(r *provider.Request) { r.Spec.GCP.MachineType = "huge" },
		"spec.gcp.image":       func(r *provider.Request) { r.Spec.GCP.Image = "" },
		"global/images/typo":   func(r *provider.Request) { r.Spec.GCP.Image, r.Spec.GCP.Address = "typo", "static" },
		"256 KiB":              func(r *provider.Request) { r.UserData = make([]byte, 300<<10) },
	} {
		req := request("a")
		req.InsertNumber = int64(c.Calls()["instances.insert"])
		change(&req)
		if _, err := c.provider().Create(t.Context(), req); !errors.Is(err, provider.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("Create = %v, want a permanent error with %q", err, want)
		}
		if err := c.provider().Delete(t.Context(), req.ID); err != nil || len(c.Resources()) > 0 {
			t.Errorf("%s: Delete = %v, leaving %v", want, err, c.Resources())
		}
	}
}

func TestOpenProxyIsRefused(t *testing.T) {
	t.Parallel()
	p := newCloud(t).open(providertest.Cluster, overrides{"allowedClients": nil})
	for uid, tt := range map[string]struct {
		change func(*provider.Request)
		want   error
	}{
		"public":    {func(*provider.Request) {}, provider.ErrPermanent},
		"ipv6":      {func(r *provider.Request) { r.Spec.GCP.Address, r.Spec.GCP.IPv6 = "none", true }, provider.ErrPermanent},
		"internal":  {func(r *provider.Request) { r.Spec.GCP.Address = "none" }, nil},
		"login":     {func(r *provider.Request) { r.Credentials = &secrets.Credentials{Username: "u", Password: "p"} }, nil},
		"user-data": {func(r *provider.Request) { r.UserData = []byte("#cloud-config\n") }, nil},
	} {
		req := request(uid)
		tt.change(&req)
		if inst, err := p.Create(t.Context(), req); !errors.Is(err, tt.want) || err == nil && inst.State != provider.Running {
			t.Errorf("%s: Create = %+v, %v, want error %v", uid, inst, err, tt.want)
		}
	}
}

func TestInsertErrorsAreClassified(t *testing.T) {
	t.Parallel()
	for fault, want := range map[gce.Fault]error{
		{OperationError: gce.Stockout}:                       provider.ErrQuotaExceeded,
		{OperationError: "QUOTA_EXCEEDED"}:                   provider.ErrQuotaExceeded,
		{OperationError: "PERMISSIONS_ERROR"}:                provider.ErrPermanent,
		{OperationError: "RESOURCE_OPERATION_RATE_EXCEEDED"}: provider.ErrTransient,
		{OperationError: "INTERNAL_ERROR"}:                   provider.ErrTransient,
		{Status: 403, Reason: "rateLimitExceeded"}:           provider.ErrTransient,
		{Status: 403, Reason: "quotaExceeded"}:               provider.ErrQuotaExceeded,
		{Status: 403, Reason: "forbidden"}:                   provider.ErrPermanent,
		{Status: 401, Reason: "authError"}:                   provider.ErrTransient,
		{Status: 503, Reason: "backendError"}:                provider.ErrTransient,
	} {
		c, req := newCloud(t), request("a")
		c.inject("instances.insert", 1, fault)
		_, err := c.provider().Create(t.Context(), req)
		failed := errors.Is(err, provider.ErrInsertFailed)
		if !errors.Is(provider.Class(err), want) || failed != (fault.OperationError != "") || !strings.Contains(err.Error(), fault.OperationError+fault.Reason) {
			t.Errorf("%+v: Create = %v, want class %v", fault, err, want)
		}
		if failed {
			req.InsertNumber++
		}
		c.create(req)
	}
}

func TestStockoutCooldownIsSharedPerZone(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	p := c.open(providertest.Cluster, overrides{"stockoutCooldown": nil})
	c.inject("instances.insert", 1, gce.Fault{OperationError: gce.Stockout})
	for i := range 20 {
		if _, err := p.Create(t.Context(), request(fmt.Sprint(i))); !errors.Is(err, provider.ErrQuotaExceeded) {
			t.Fatalf("Create = %v", err)
		}
	}
	elsewhere := request("a")
	elsewhere.Place = gce.Project + "/europe-west1-c"
	if _, err := p.Create(t.Context(), elsewhere); err != nil || c.Calls()["instances.insert"] != 2 {
		t.Errorf("Create in another zone = %v after %v", err, c.Calls())
	}
}

func TestLostRepliesNeverRepeatTheInsert(t *testing.T) {
	t.Parallel()
	c, req, hold := newCloud(t), request("a"), make(chan struct{})
	c.inject("instances.insert", 1, gce.Fault{LoseReply: true, Hold: hold})
	if _, err := c.provider().Create(t.Context(), req); !errors.Is(provider.Class(err), provider.ErrTransient) || errors.Is(err, provider.ErrInsertFailed) {
		t.Fatalf("Create = %v, want an unknown outcome", err)
	}
	if pending, err := c.provider().(provider.AsyncCreator).CreatePending(t.Context(), req.ID); !pending || len(c.VMs()) > 0 {
		t.Errorf("CreatePending = %v, %v with VMs %v", pending, err, c.VMs())
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	polls := 0
	c.SetFaults(func(call gce.Call) gce.Fault {
		if call.Method != "zoneOperations.get" {
			return gce.Fault{}
		}
		if polls++; polls == 1 {
			cancel()
		} else if polls == 5 {
			close(hold)
		}
		return gce.Fault{LoseReply: polls <= 5}
	})
	if _, err := c.provider().Create(ctx, req); !errors.Is(err, provider.ErrBusy) {
		t.Errorf("Create during the operation = %v", err)
	}
	if inst := c.create(req); inst.State != provider.Running || c.Calls()["instances.insert"] != 1 {
		t.Errorf("the instance is %s after %v", inst.State, c.Calls())
	}
}

func TestStaticAddressSurvivesReplacementOnly(t *testing.T) {
	t.Parallel()
	c, req := newCloud(t), request("a")
	replace := func(address crawl.Address) provider.Instance {
		if err := c.provider().(provider.Retainer).DeleteRetaining(t.Context(), req.ID); err != nil {
			t.Fatal(err)
		}
		eventually.Until(t, "the instance is gone", func() bool { return len(c.VMs()) == 0 })
		req.Incarnation++
		req.Spec.GCP.Address = address
		return c.create(req)
	}
	if first, second := replace("static"), replace("static"); first.Host != second.Host {
		t.Errorf("the address changed from %s to %s", first.Host, second.Host)
	}
	if replace("ephemeral"); len(c.Resources()) != 1 {
		t.Errorf("resources of an ephemeral instance: %v", c.Resources())
	}
	replace("static")
	if err := c.provider().Delete(t.Context(), req.ID); err != nil || len(c.Resources()) > 0 {
		t.Errorf("Delete = %v, leaving %v", err, c.Resources())
	}
}

func TestProxyOperatorInstanceIsAdopted(t *testing.T) {
	t.Parallel()
	c, req := newCloud(t), request("a")
	c.Add(gce.VM{Zone: zone, Name: req.Name, Status: "RUNNING", Labels: map[string]string{"proxy-operator-uid": "a"}})
	inst := c.create(req)
	listing, err := c.provider().List(t.Context())
	if err != nil || !cmp.Equal(listing.Instances, []provider.Instance{inst}) || inst.Hash != req.Hash || c.Calls()["instances.insert"] > 0 {
		t.Errorf("List = %+v, %v after %v", listing, err, c.Calls())
	}
}

func TestPrepareReportsAnInaccessibleZone(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.SetFaults(func(gce.Call) gce.Fault { return gce.Fault{Status: 403, Reason: "forbidden"} })
	if err := c.provider().Prepare(t.Context(), request("a")); !errors.Is(err, provider.ErrPermanent) {
		t.Errorf("Prepare = %v", err)
	}
}

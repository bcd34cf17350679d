package gcp_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/gcp"
	"example.com/fairlead/activities/provider/providertest"
	"example.com/fairlead/deploy/local/fakes/gce"
)

func (c *cloud) addOwned(zone, uid, status string) {
	c.Add(gce.VM{Zone: zone, Name: provider.InstanceName(uid), Status: status, Labels: map[string]string{
		"fairlead-cluster": providertest.Cluster, "fairlead-provider": "gcp", "fairlead-uid": uid,
	}})
}

func TestStatusesMapToStates(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.Observe(nil) // Turn off validation, because ADDED_LATER is not in the discovery document.
	for status, want := range map[string]provider.State{
		"STAGING": provider.Provisioning, "RUNNING": provider.Provisioning, // without an address
		"TERMINATED": provider.Stopped, "SUSPENDED": provider.Stopped, "ADDED_LATER": provider.Stopped,
	} {
		c.addOwned(zone, "a", status)
		if inst, err := c.provider().Get(t.Context(), request("a").ID); err != nil || inst.State != want {
			t.Errorf("%s: Get = %s, %v, want %s", status, inst.State, err, want)
		}
	}
}

func TestWrongEndpointDoesNotProveAbsence(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	_, err := c.open(providertest.Cluster, overrides{"endpoint": c.URL + "/wrong"}).Get(t.Context(), request("a").ID)
	if !errors.Is(provider.Class(err), provider.ErrTransient) {
		t.Errorf("Get = %v", err)
	}
}

func TestOutageOfOneZoneLeavesTheOthersListed(t *testing.T) {
	t.Parallel()

	c := newCloud(t)
	c.addOwned(zone, "a", "RUNNING")
	c.addOwned("us-east1-b", "b", "RUNNING")
	c.SetUnreachable("us-east1-b", true)

	p := c.provider()

	listing, err := p.List(t.Context())
	if err != nil || len(listing.Instances) != 1 || listing.Incomplete[gce.Project+"/us-east1-b"] == "" {
		t.Errorf("List = %+v, %v, want one instance, and us-east1-b as incomplete", listing, err)
	}

	if status := p.Check(t.Context())[0]; !status.Ready {
		t.Errorf("Check = %+v, want Ready", status)
	}

	if _, err := p.(provider.Reclaimer).Leftovers(t.Context()); err != nil {
		t.Errorf("Leftovers: %v", err)
	}
}

func TestPartialListThatNamesNoZoneIsIncomplete(t *testing.T) {
	t.Parallel()

	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"warning": {"code": "PARTIAL_SUCCESS"}}`)
	}))
	defer api.Close()

	listing, err := newCloud(t).open(providertest.Cluster, overrides{"endpoint": api.URL}).List(t.Context())
	if err != nil || listing.Incomplete[gce.Project] == "" {
		t.Errorf("List = %+v, %v, want the project as incomplete", listing, err)
	}
}

func fleet(tb testing.TB) (c *cloud, list func()) {
	c = newCloud(tb)
	for i := range 1000 {
		c.addOwned(fmt.Sprintf("europe-west%d-b", i%3+1), fmt.Sprint(i), "RUNNING")
	}
	p := c.provider()
	return c, func() {
		if listing, err := p.List(tb.Context()); err != nil || len(listing.Instances) != 1000 {
			tb.Fatalf("List = %d instances, %v", len(listing.Instances), err)
		}
	}
}

func TestListOf1000InstancesTakesTwoCalls(t *testing.T) {
	t.Parallel()
	c, list := fleet(t)
	list()
	if diff := cmp.Diff(map[string]int{"instances.aggregatedList": 2}, c.Calls()); diff != "" {
		t.Error(diff)
	}
}

func BenchmarkList1000(b *testing.B) {
	c, list := fleet(b)
	c.Observe(nil)
	for b.Loop() {
		list()
	}
	b.ReportMetric(float64(c.Calls()["instances.aggregatedList"])/float64(b.N), "lists/op")
	b.ReportMetric(float64(c.Calls()["instances.get"])/float64(b.N), "gets/op")
}

func TestCheckNamesTheProblem(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	p := c.provider()
	expect := func(p provider.Provider, reason string) {
		t.Helper()
		if status := p.Check(t.Context())[0]; status.Reason != reason || status.Ready != (reason == "Ready") {
			t.Errorf("Check = %+v, want %s", status, reason)
		}
	}
	key, err := os.ReadFile(c.CredentialsFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		key    []byte
		reason string
	}{{nil, "InvalidCredentials"}, {bytes.Replace(key, []byte("fairlead@"), []byte("deleted@"), 1), "InvalidCredentials"}, {key, "Ready"}} {
		if err := os.WriteFile(c.CredentialsFile, step.key, 0o600); err != nil {
			t.Fatal(err)
		}
		expect(p, step.reason)
	}
	for code, reason := range map[string]string{"accessNotConfigured": "APIDisabled", "forbidden": "PermissionDenied", "rateLimitExceeded": "RateLimited"} {
		c.inject("instances.aggregatedList", 1, gce.Fault{Status: 403, Reason: code})
		expect(p, reason)
	}
	expect(c.open(providertest.Cluster, overrides{"project": "another"}), "ProjectNotFound")
	c.inject("instances.aggregatedList", 1, gce.Fault{Status: 503, Reason: "backendError"})
	expect(p, "Unreachable")
}

// GOOGLE_APPLICATION_CREDENTIALS is the first source of Application Default Credentials, and the library tries
// no other source when it is set.
func TestApplicationDefaultCredentialsFromTheEnvironment(t *testing.T) {
	c := newCloud(t)
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", c.CredentialsFile)
	if status := c.open(providertest.Cluster, overrides{"credentialsFile": nil}).Check(t.Context())[0]; !status.Ready {
		t.Errorf("Check = %+v", status)
	}
}

func TestInvalidSettingsAreNamed(t *testing.T) {
	t.Parallel()
	for block, want := range map[string]string{
		`{}`: "gcp.project",
		`{"project": "p", "endpoint": "localhost:1"}`: "gcp.endpoint",
		`{"project": "p", "requestsPerSecond": 0}`:    "gcp.requestsPerSecond",
		`{"project": "p", "allowedClients": [""]}`:    "gcp.allowedClients",
		`{"project": "p", "zone": "z"}`:               `unknown field "zone"`,
	} {
		if _, err := gcp.Builder(providertest.Cluster)("gcp", []byte(block)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want %q", block, err, want)
		}
	}
}

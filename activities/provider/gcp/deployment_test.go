package gcp_test

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.opentelemetry.io/otel"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/gcp"
	"example.com/fairlead/activities/provider/providertest"
	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestDefaultScriptIsAStartupScriptOnEveryImage(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	for _, image := range []string{gce.Image, "debian-cloud/debian-12", "family/derived-from-debian"} {
		req := request(provider.InstanceName(image))
		req.Spec.GCP.Image = image
		_, _ = c.provider().Create(t.Context(), req) // The emulator has no derived image.
		if body := string(c.lastInsert.Load().Request); !strings.Contains(body, req.Name) || !strings.Contains(body, `"startup-script"`) || strings.Contains(body, `"user-data"`) {
			t.Errorf("%s: %s", image, body)
		}
	}
}

func TestInternalAddressServesAndExternalAddressIsTheExit(t *testing.T) {
	t.Parallel()
	c, req := newCloud(t), request("a")
	external := c.create(req).Host
	inst, err := c.open(providertest.Cluster, overrides{"internalAddress": true}).Get(t.Context(), req.ID)
	if err != nil || inst.Host == external || inst.ExitIP != external {
		t.Fatalf("Get = %+v, %v, want another host and the exit address %s", inst, err, external)
	}
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) }))
	defer target.Close()
	client := http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: net.JoinHostPort(inst.Host, "3128")})}}
	resp, err := client.Get(target.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if seen, _ := io.ReadAll(resp.Body); !strings.HasPrefix(string(seen), external+":") {
		t.Errorf("the target saw %s, want %s", seen, external)
	}
}

func TestOnlyUnusedAddressesOfThisClusterAreLeftovers(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	for uid, cluster := range map[string]string{"used": providertest.Cluster, "leaked": providertest.Cluster, "theirs": providertest.OtherCluster} {
		p, req := c.open(cluster, nil), baseHarness().Request(cluster, uid)
		req.Spec.GCP.Address = "static"
		_, err := p.Create(t.Context(), req)
		if uid != "used" {
			err = errors.Join(err, p.(provider.Retainer).DeleteRetaining(t.Context(), req.ID))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	eventually.Until(t, "two instances are gone", func() bool { return len(c.VMs()) == 1 })
	reclaimer := c.provider().(provider.Reclaimer)
	left, err := reclaimer.Leftovers(t.Context())
	if err != nil || len(left) != 1 || left[0].Name != provider.InstanceName("leaked") || left[0].CreatedAt.IsZero() {
		t.Fatalf("Leftovers = %+v, %v", left, err)
	}
	if err := reclaimer.Reclaim(t.Context(), provider.ID{Place: left[0].Place, Name: provider.InstanceName("used")}); err == nil {
		t.Error("an address in use was released")
	}
	if err := reclaimer.Reclaim(t.Context(), left[0].ID); err != nil {
		t.Error(err)
	}
	eventually.Until(t, "the address is released", func() bool { return len(c.Resources()) == 3 })
}

func TestMissingPermissionToListAddressesIsReportedOnce(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.inject("addresses.aggregatedList", 2, gce.Fault{Status: http.StatusForbidden, Reason: "forbidden"})
	reclaimer := c.provider().(provider.Reclaimer)
	_, first := reclaimer.Leftovers(t.Context())
	if _, second := reclaimer.Leftovers(t.Context()); first == nil || !strings.Contains(first.Error(), "compute.addresses.list") || second != nil {
		t.Errorf("the errors are %v and %v", first, second)
	}
}

func TestPrepareReportsAMistypedPlace(t *testing.T) {
	t.Parallel()
	c, req := newCloud(t), request("a")
	for place, want := range map[string]error{req.Place: nil, "typo/" + zone: provider.ErrPermanent, gce.Project + "/europe-west1-z": provider.ErrPermanent} {
		req.Place = place
		if err := c.provider().Prepare(t.Context(), req); !errors.Is(err, want) {
			t.Errorf("%s: Prepare = %v, want %v", place, err, want)
		}
	}
}

func TestProviderNameNeedNotBeALabelValue(t *testing.T) {
	t.Parallel()
	p, err := gcp.Builder(providertest.Cluster)("GCP.europe", []byte(newCloud(t).Settings()))
	if err != nil {
		t.Fatal(err)
	}
	inst, err := p.Create(t.Context(), request("a"))
	if listing, _ := p.List(t.Context()); err != nil || !cmp.Equal(listing.Instances, []provider.Instance{inst}) {
		t.Errorf("Create = %v, and List = %+v", err, listing)
	}
}

// This test replaces the global logger and tracer, so it is not parallel.
func TestCallsAreLoggedAndTraced(t *testing.T) {
	var log strings.Builder
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})))
	spans := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)))
	ctx, parent := otel.Tracer("test").Start(t.Context(), "provider.create")
	req := request("a")
	req.UserData = []byte("c4nary")
	if _, err := newCloud(t).provider().Create(ctx, req); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log.String(), `msg="gcp call" method=POST url="/compute/v1/projects/fairlead-dev/zones/europe-west1-b/instances?`) || strings.Contains(log.String(), "c4nary") {
		t.Errorf("the log is:\n%s", &log)
	}
	if !slices.ContainsFunc(spans.Ended(), func(s sdktrace.ReadOnlySpan) bool {
		return s.Name() == "gcp POST" && s.Parent().SpanID() == parent.SpanContext().SpanID()
	}) {
		t.Error("the insert request has no span")
	}
}

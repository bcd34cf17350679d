package hetzner

import (
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/activities/provider"
	fake "example.com/fairlead/deploy/local/fakes/hetzner"
	"example.com/fairlead/internal/proxies/secrets"
)

func TestCheckNamesWhatIsMissing(t *testing.T) {
	t.Setenv(tokenVariable, "")
	token := func(text string) func(*settings) {
		path := tokenFile(t, text)
		return func(s *settings) { s.TokenFile = path }
	}
	for want, change := range map[string]func(*settings){
		"Ready: ":                               func(s *settings) { s.SSHKeys = []string{"admin"} },
		"PermissionDenied: Read & Write":        token(fake.ReadOnlyToken),
		"InvalidCredentials: unauthorized":      token("revoked"),
		"InvalidCredentials: only the token":    token("token: dummy"),
		"InvalidCredentials: HCLOUD_TOKEN":      func(s *settings) { s.TokenFile = "" },
		"InvalidSettings: unknown location ber": func(s *settings) { s.Locations = []string{"ber"} },
		`InvalidSettings: no SSH key "lost"`:    func(s *settings) { s.SSHKeys = []string{"lost"} },
	} {
		inWorld(t, fake.Options{}, func(w world) {
			reason, message, _ := strings.Cut(want, ": ")
			if got := w.restart(change).Check(w.t.Context())[0]; got.Reason != reason || !strings.Contains(got.Message, message) {
				w.t.Errorf("Check = %+v, want %s", got, want)
			}
			w.has("")
		})
	}
}

func TestFirewallAdmitsOnlyAllowedClientsAndFollowsThem(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		admits := func(want ...string) {
			w.t.Helper()
			firewalls, err := w.listFirewalls(w.t.Context())
			w.must(err)
			if got := flatten(firewalls[0].Rules); !slices.Equal(got, want) || len(firewalls[0].AppliedTo) != 1 {
				w.t.Errorf("rules = %q for %d servers, want %q for one", got, len(firewalls[0].AppliedTo), want)
			}
		}
		req := request("a", 1)
		req.UserData = []byte("#cloud-config")
		w.create(req)
		admits("in tcp 3128 192.0.2.1/32\n")
		for range 2 {
			w.restart(func(s *settings) { s.AllowedClients = []string{"2001:db8::/32", "198.51.100.7/24"} }).Check(w.t.Context())
		}
		admits("in tcp 3128 198.51.100.0/24\n", "in tcp 3128 2001:db8::/32\n")
		if n := w.cloud.Calls()["POST /firewalls/{id}/actions/set_rules"]; n != 1 {
			w.t.Errorf("the rules were set %d times, want once", n)
		}
	})
}

func TestSquidStaysClosedWithoutTheFirewall(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		for want, login := range map[string]*secrets.Credentials{"src 192.0.2.1/32": nil, "deny !known_users": {Username: "crawler", Password: "canary"}} {
			if data, err := w.userData(provider.Request{Credentials: login}, []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}); !strings.Contains(data, want) {
				w.t.Errorf("user data = %s, %v, want %q in it", data, err, want)
			}
		}
	})
}

func TestCheckNamesTheProxiesWhoseSquidHasOtherClients(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		open, withLogin := request("a", 1), request("b", 1)
		open.Owner.Namespace, open.Owner.Name = "crawl", "open"
		withLogin.Credentials = &secrets.Credentials{Username: "crawler", Password: "canary"}
		w.create(open)
		w.create(withLogin)
		if got := w.Check(w.t.Context()); len(got) != 1 {
			w.t.Errorf("Check = %+v, want no warning", got)
		}
		got := w.restart(func(s *settings) { s.AllowedClients = []string{"198.51.100.7/32"} }).Check(w.t.Context())
		if len(got) != 2 || got[1].Reason != "ReplacementNeeded" || !strings.HasSuffix(got[1].Message, ": crawl/open") {
			w.t.Errorf("Check = %+v, want a warning for crawl/open only", got)
		}
	})
}

func TestPricesAndShortagesAreReported(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		for _, location := range w.settings.Locations {
			w.cloud.SetSoldOut(location, "cx23", true)
		}
		w.cloud.SetSoldOut("nbg1", "cpx22", true)
		const price = "0.0100 an hour, before VAT"
		if got := w.Check(w.t.Context()); len(got) != 1 || got[0].Details["fsn1Price"] != price {
			w.t.Errorf("Check = %+v, want the price and no warning", got)
		}
		var reports []string
		_, err := w.Create(provider.WithProgress(w.t.Context(), func(m string) { reports = append(reports, m) }), request("a", 1))
		if want := []string{"ordered a cpx22 in fsn1 for " + price}; err != nil || !slices.Equal(reports, want) {
			w.t.Errorf("Create: %v, and it reported %q, want %q", err, reports, want)
		}
		w.cloud.SetSoldOut("fsn1", "cpx22", true)
		if got := w.restart(func(*settings) {}).Check(w.t.Context()); len(got) != 2 || got[1].Reason != "SoldOut" {
			w.t.Errorf("Check = %+v, want SoldOut", got)
		}
	})
}

func TestInvalidSettingsAreRefused(t *testing.T) {
	for block, want := range map[string]string{
		`{}`:                           "hetzner.locations is required",
		`{"locations": ["fsn1-dc14"]}`: "is not a location",
		`{"locations": ["fsn1"], "allowedClients": ["0.0.0.0/0"]}`: "must not contain a /0",
		`{"locations": ["fsn1"], "allowedClients": ["192.0.2.1"]}`: "is not a CIDR",
		`{"locations": ["fsn1"], "requestsPerHour": 0}`:            "at least 600",
	} {
		if _, err := Builder("cluster")("hetzner", []byte(block)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want %q", block, err, want)
		}
	}
}

func TestWrongEndpointDoesNotMakeServersLookDeleted(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		for _, status := range []int{http.StatusOK, http.StatusNotFound} {
			b := newBackend(w.settings, w.marks, inMemory{http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })})
			if _, err := b.Get(w.t.Context(), request("a", 1).ID); !errors.Is(provider.Class(err), provider.ErrTransient) {
				w.t.Errorf("status %d: Get = %v, want a transient error", status, err)
			}
		}
	})
}

package leasecli_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.com/fairlead/cmd/leasecli"
)

func TestSitesShowsOneHost(t *testing.T) {
	for reply, want := range map[string]string{
		`{"host": "shop.example", "window": "hour"}`:                                                                                  "No traffic is recorded for shop.example in the last hour.",
		`{"matches": 1, "proxies": [{"proxy": "crawl/a", "exitIP": "192.0.2.7"}]}`:                                                    "crawl/a 192.0.2.7 ",
		`{"refused": 7, "waitMillis": 2100, "refusals": [{"count": 7, "status": 503, "reason": "no_match", "cause": "at_capacity"}]}`: "Refused 7 with 503 no_match: at_capacity",
		`{"matches": 1, "advice": {"message": "It redirects.", "command": "fairlead connect"}}`:                                       "It redirects. fairlead connect PROXY",
		`{"failingProxies": 1}`: "PROXY EXIT IP FAILURE",
	} {
		s := newShell(t)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(reply))
		}))
		t.Cleanup(server.Close)
		t.Setenv(leasecli.EnvURL, server.URL)
		cmd := leasecli.SitesCommand()
		cmd.SetArgs([]string{"shop.example"})
		cmd.SetOut(&s.out)
		err := cmd.ExecuteContext(t.Context())
		got := strings.Join(strings.Fields(s.out.String()), " ")
		if err != nil || !strings.Contains(got, want) || strings.Contains(got, "total") == strings.Contains(got, "No traffic") {
			t.Errorf("%s: error %v, want %q in %q", reply, err, want, got)
		}
	}
}

func TestCombinedTrafficFiltersPointToUsage(t *testing.T) {
	newShell(t)
	t.Setenv(leasecli.EnvURL, "http://127.0.0.1:1")
	cmd := leasecli.TrafficCommand()
	cmd.SetArgs([]string{"--pool", "vendor", "--site", "shop.example"})
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	const want = "fairlead usage --pool vendor --site shop.example"
	if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want it to name %q", err, want)
	}
}

//go:build verify

package server_test

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestCurlExampleOfTheManualRotates(t *testing.T) {
	t.Parallel()

	manual, err := os.ReadFile("../../docs/proxies/leases.md")
	if err != nil {
		t.Fatal(err)
	}

	acquire := regexp.MustCompile(`(?m)^\$ (curl .*/v1/leases .*)$`).FindSubmatch(manual)[1]

	// By default, the fastest proxy would get every lease.
	slow := func(p *crawl.Proxy) { p.Status.LatencyMillis = 900 }
	w := newWorld(t, proxy("a"), proxy("b", slow), proxy("c", slow))
	api := httptest.NewServer(w.handler)
	t.Cleanup(api.Close)

	used := map[string]int{}

	for range 6 {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", string(acquire)) // #nosec G204 G702 -- the manual's example
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "api=" + api.URL, "auth=Authorization: Bearer unused"}

		out, err := cmd.Output()

		granted := regexp.MustCompile(`"leaseID":"(\w+)".*"name":"([^"]+)"`).FindStringSubmatch(string(out))
		if granted == nil {
			t.Fatalf("curl printed %q (%v), want a lease", out, err)
		}

		used[granted[2]]++

		w.do("DELETE", "/v1/leases/"+granted[1], "")
	}

	if diff := cmp.Diff(map[string]int{"a": 2, "b": 2, "c": 2}, used); diff != "" {
		t.Errorf("leases by proxy (-want +got):\n%s", diff)
	}
}

//go:build soak && node

package server

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// examples replaces the guide's example hosts with those of the tests' network.
var examples = strings.NewReplacer(
	"checkip.amazonaws.com", siteIP, "shop.example", siteIP, "proxy.example.com", machineIP,
	"192.0.2.1", vendorIPs[0], "203.0.113.10-203.0.113.14", ownExits,
)

// follow runs the guide's commands under a heading in a terminal on a host, types a line, and returns what the
// terminal shows. It has no kubectl. host is "" for the server's machine.
func (m *machine) follow(host, heading, typed string) string {
	m.t.Helper()
	check(m.t, os.WriteFile(filepath.Join(m.dir, "guide.sh"), []byte(examples.Replace(documented(m.t, heading))), 0o600))
	if host != "" {
		host = "ip netns exec " + host
	}
	out := m.run("echo %s | SSL_CERT_FILE=%s %s script -qec 'sh guide.sh' /dev/null", typed, m.caFile, host)
	m.t.Logf("%s:\n%s", heading, out)
	return out
}

// crawled returns the distinct bodies of six requests through `fairlead connect`.
func (m *machine) crawled(flags, query string) []string {
	m.t.Helper()
	out := m.run("fairlead connect %s -- curl -fsS 'https://%s/[1-6]?%s'", flags, siteIP, query)
	return slices.Compact(slices.Sorted(strings.SplitSeq(out, "\n")))
}

func (m *machine) wantCrawled(query string, want ...string) {
	m.t.Helper()
	if got := m.crawled("--pool vendor", query); !slices.Equal(got, want) {
		m.t.Errorf("the pages of /?%s are %q, want %q", query, got, want)
	}
}

func (m *machine) wantVendor(output string) {
	m.t.Helper()

	// At a terminal, the run's summary follows the page.
	page, _, summarized := strings.Cut(output, "fairlead: 1 request, 1 page served")
	if words := strings.Fields(page); !summarized || !slices.Contains(vendorIPs, words[len(words)-1]) {
		m.t.Errorf("the output does not end with one of %v and a summary", vendorIPs)
	}
}

func TestSoakNodeGuideDoesEveryJobWithoutKubectl(t *testing.T) {
	m := newMachine(t, "")
	m.start("--gateway-target-ca=" + m.caFile)
	m.vendorList(t, 2)
	m.wantVendor(m.follow("", "Crawl through a vendor's list", ""))

	m.wantVendor(m.follow("", "Give a crawler a token", ""))
	m.wantVendor(m.follow("crawler", "Crawl from another machine", ""))
	m.follow("", "Revoke a token", "y")
	if out, err := m.try("fairlead connect --token-file shop.token -- true"); err == nil || !strings.Contains(out, "rejected the token") {
		t.Errorf("connect with the revoked token: %v, %q", err, out)
	}

	// At 120 a minute, six requests span five intervals of half a second. Without a limit they take milliseconds.
	m.follow("", "Limit a site", "")
	start := time.Now()
	m.wantCrawled("refuse="+vendorIPs[0], vendorIPs[1], "unusual traffic")
	if took := time.Since(start); took < 2*time.Second {
		t.Errorf("six requests took %s, which exceeds the limit", took)
	}
	m.follow("", "Teach Fairlead a ban page", "")
	m.wantCrawled("refuse="+vendorIPs[0], vendorIPs[1])
	m.run("fairlead lease clear-cooldowns %s", siteIP)

	m.follow("", "Set a price and a byte limit", "")
	m.await(settle, "fairlead usage | tee usage; grep -q USD usage && grep -Eq '1(\\.0+)? ?TB' usage")

	m.follow("", "Exclude a proxy", "")
	m.await(settle, "fairlead pool ls | grep 'vendor .* 1/1 '")
	m.wantCrawled("", vendorIPs[1])

	m.follow("", "Add a provider", "")
	m.follow("", "Create a pool", "")
	m.await(settle, "fairlead pool ls | grep 'own .* 5/5 '")
	m.follow("", "Scale to zero when idle", "")
	for _, address := range m.crawled("--pool own", "") {
		if first, last, _ := strings.Cut(ownExits, "-"); address < first || address > last {
			t.Errorf("the site saw %s, want one of %s", address, ownExits)
		}
	}
	m.run("fairlead pool set own --idle-after 5s") // only shortens the wait
	m.await(settle, `fairlead pool ls | grep 'own .* 0/0 ' && ! ss -Hltn | grep :3128`)

	bodies := make(chan string, 100)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- string(body)
	}))
	defer webhook.Close()
	if out := m.follow("", "Add an alert", webhook.URL); !strings.Contains(out, "Delivered") {
		t.Fatal("the test notification was not delivered")
	}
	if body, link := <-bodies, `"https://`+machineIP+`:443/`; !strings.Contains(body, link) {
		t.Errorf("the notification %s lacks the link %s", body, link)
	}

	m.follow("", "Delete a pool", "y")
	if out, err := m.try("fairlead connect --pool vendor -- true"); err == nil || !strings.Contains(out, "no pool matches") {
		t.Errorf("connect to the deleted pool: %v, %q", err, out)
	}
}

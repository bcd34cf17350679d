package simulation_test

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"example.com/fairlead/internal/proxies/gateway"
)

const runHeader = gateway.HeaderRun + ": 1 crawl\r\n"

// advised is a crawl under `fairlead connect`, with the advice that its summaries have.
type advised struct {
	*scenario

	lost, counted int
	advice        []string
}

func (a advised) String() string {
	return fmt.Sprintf("lost %d, counted %d requests, advice %q | %v %s", a.lost, a.counted, a.advice, a.behavior, a.scenario)
}

// These crawls have slow, flaky or banned exits, whose failures the gateway makes up for.
func TestACrawlThatLostNothingGetsNoAdvice(t *testing.T) {
	checkAdvice(t, []uint64{1001, 1005, 1017, 1018, 1022, 1024, 1026})
}

func checkAdvice(t *testing.T, seeds []uint64) {
	var lossless, withAdvice int

	for _, a := range runSeeds(t, seeds, advise) {
		lossless += count(a.lost == 0)
		withAdvice += count(len(a.advice) > 0)

		if a.counted == 0 || a.lost == 0 && len(a.advice) > 0 {
			t.Errorf("want counted requests, and no advice unless a page is lost: %s", a)
		}
	}

	t.Logf("of %d crawls, %d lost nothing and %d got advice", len(seeds), lossless, withAdvice)

	if lossless == 0 {
		t.Error("every crawl lost a page, so nothing is checked")
	}
}

func advise(t *testing.T, seed uint64) advised {
	s := generateCompared(seed)
	s.drawQuirk()

	a := advised{scenario: s}

	synctest.Test(t, func(t *testing.T) {
		site := newSite(s)
		st, stop := startStack(t, site)

		defer stop()

		c := crawler{site: site, limit: s.comparisonLimit(), dial: func(client int) net.Conn { return ofRun{st.dialGateway(client)} }}
		c.crawl()
		a.lost = int(c.lost.Load())

		// Each gateway has a summary for each token.
		for _, l := range st.gateways {
			for token := range s.tokens {
				summary := summaryOf(l.dial(), tokenOf(token))
				a.counted += summary.Requests

				if advice := summary.Hosts[host].Advice; advice != nil {
					a.advice = append(a.advice, advice.Message)
				}
			}
		}
	})

	return a
}

func summaryOf(conn net.Conn, token string) (s gateway.RunSummary) {
	defer func() { _ = conn.Close() }()

	login := base64.StdEncoding.EncodeToString([]byte("any:" + token))
	must(fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: gateway\r\nProxy-Authorization: Basic %s\r\n%s\r\n", gateway.PathRun, login, runHeader))
	check(json.NewDecoder(must(http.ReadResponse(bufio.NewReader(conn), nil)).Body).Decode(&s))

	return s
}

// ofRun adds the header of `fairlead connect` to each request, which the client writes in one piece.
type ofRun struct{ net.Conn }

func (c ofRun) Write(request []byte) (int, error) {
	_, err := c.Conn.Write(bytes.Replace(request, []byte("\r\n"), []byte("\r\n"+runHeader), 1))

	return len(request), err
}

package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/traffic"
)

const (
	// HeaderRun marks a connection's first request as one of a run of `fairlead connect`. Its value is the run's random ID,
	// a space, and its name.
	HeaderRun = "Fairlead-Run"
	// PathRun serves the RunSummary of the run in HeaderRun.
	PathRun = "/run"

	maxRuns  = 1 << 9
	maxRunID = 32
	// maxRunAddresses bounds RunSummary.Addresses.
	maxRunAddresses = 10_000
	// maxRunHosts bounds RunSummary.Hosts.
	maxRunHosts = 64
	// minCountedHold exceeds the time in which the gateway tries other addresses.
	minCountedHold = 4 * time.Second
)

// RunSummary is what one gateway has done for a run.
type RunSummary struct {
	Connections int `json:"connections"`
	// Requests counts the client's requests outside opaque tunnels, and Served those whose page the site served.
	Requests  int `json:"requests"`
	Served    int `json:"served"`
	Tunnels   int `json:"tunnels"`
	Addresses int `json:"addresses"`
	// Refused counts the gateway's own errors by their code.
	Refused map[string]int `json:"refused,omitempty"`
	// Waits has an entry for each cause that has delayed a request.
	Waits map[WaitCause]RunWait `json:"waits,omitempty"`
	// Hosts has the hosts with the most traffic.
	Hosts map[string]RunHost `json:"hosts,omitempty"`
	// Timeouts omits the requests of a client that has stated its timeout.
	Timeouts RunTimeouts `json:"timeouts,omitzero"`
	Holds    RunHolds    `json:"holds,omitzero"`
}

// RunHolds counts the requests that were held after a refusal, by the response that their client then got.
type RunHolds struct {
	Served  int           `json:"served"`
	Refused int           `json:"refused"`
	Longest time.Duration `json:"longest"`
}

// RunHost is a run's traffic to one host. Served and Failed are true if any request or tunnel has ended that way.
type RunHost struct {
	Bytes  int64 `json:"bytes"`
	Served bool  `json:"served,omitempty"`
	Failed bool  `json:"failed,omitempty"`
	// Advice is nil unless the crawl of this host went badly for a known cause.
	Advice *client.Advice `json:"advice,omitempty"`
}

// WaitCause is what a request waited for.
type WaitCause string

const (
	// WaitSite is the limit or the refusals of a site.
	WaitSite WaitCause = "site"
	// WaitSetting is a limit in the targets file.
	WaitSetting WaitCause = "setting"
	// WaitProxy is a proxy with spare capacity.
	WaitProxy WaitCause = "proxy"
)

// RunWait sums the waits with one cause. Longest is the longest of them, and Host is its site.
type RunWait struct {
	Total   time.Duration `json:"total"`
	Longest time.Duration `json:"longest"`
	Host    string        `json:"host"`
}

// runs holds the recent runs. It is safe for concurrent use.
type runs struct {
	mu     sync.Mutex
	latest recent.Map[runKey, *run]
}

type runKey struct{ token, id string }

// run is safe for concurrent use. Its methods do nothing if it is nil, as for a client other than `fairlead connect`.
type run struct {
	id, name string

	mu        sync.Mutex
	summary   RunSummary
	addresses map[string]struct{}
	// sites has an entry for each of summary.Hosts. exits is the number of their Exits.
	sites map[string]*traffic.SiteCounts
	exits int
}

func newRun(id, name string) *run {
	return &run{
		id: id, name: name, addresses: map[string]struct{}{}, sites: map[string]*traffic.SiteCounts{},
		summary: RunSummary{Refused: map[string]int{}, Waits: map[WaitCause]RunWait{}, Hosts: map[string]RunHost{}},
	}
}

// joinRun sets p.crawl from the request, whose token must have been verified.
func (p *peer) joinRun() {
	if p.crawl != nil || p.intercepted != nil {
		return
	}

	id, name, _ := strings.Cut(p.request.Get(HeaderRun), " ")
	if id == "" || len(id) > maxRunID || !traffic.ValidRunName(name) {
		return
	}

	p.runs.mu.Lock()
	defer p.runs.mu.Unlock()

	key := runKey{p.login.token, strings.Clone(id)}

	p.crawl, _ = p.runs.latest.Get(key)
	if p.crawl == nil {
		p.crawl = newRun(key.id, strings.Clone(name))
		p.runs.latest.Set(key, p.crawl)
	}

	p.crawl.update(func(s *RunSummary) { s.Connections++ })
}

// serveRun responds with the summary of the request's run, and reports whether the connection can carry another request.
func (p *peer) serveRun(ctx context.Context) bool {
	if err := p.verifyLogin(ctx); err != nil {
		return p.refuse(err, nil)
	}

	p.joinRun()

	body := []byte("{}")

	p.crawl.update(func(s *RunSummary) {
		for name, h := range s.Hosts {
			h.Advice = traffic.Advise(p.crawl.sites[name], traffic.ThisInstallation())
			s.Hosts[name] = h
		}

		body, _ = json.Marshal(s) // it has only plain fields
	})

	return p.serveFile("application/json", body)
}

func (p *peer) serveFile(contentType string, body []byte) bool {
	head := http1.AppendField(http1.AppendStatus(nil, http.StatusOK, "OK"), "Content-Type", contentType)
	head = p.endHead(http1.AppendFraming(head, int64(len(body))), p.closing())
	_, err := p.conn.Write(append(head, body...))

	return err == nil
}

func (r *run) update(change func(*RunSummary)) {
	if r == nil {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	change(&r.summary)
}

func (r *run) idOrEmpty() string {
	if r == nil {
		return ""
	}

	return r.id
}

func (r *run) nameOrEmpty() string {
	if r == nil {
		return ""
	}

	return r.name
}

// used counts the address of an attempt. A rotating proxy counts once.
func (r *run) used(a attempt) {
	r.update(func(s *RunSummary) {
		if len(r.addresses) < maxRunAddresses {
			r.addresses[cmp.Or(a.ExitIP, a.Proxy.UID)] = struct{}{}
		}

		s.Addresses = len(r.addresses)
	})
}

// countHost adds to a host's entry. In a full table, a new host replaces the one with the least traffic.
func (r *run) countHost(name string, add RunHost) {
	r.update(func(s *RunSummary) {
		h, known := s.Hosts[name]
		if !known && len(s.Hosts) == maxRunHosts {
			byTraffic := func(a, b string) int { return cmp.Compare(s.Hosts[a].Bytes, s.Hosts[b].Bytes) }
			least := slices.MinFunc(slices.Collect(maps.Keys(s.Hosts)), byTraffic)
			r.exits -= len(r.sites[least].Exits)

			delete(s.Hosts, least)
			delete(r.sites, least)
		}

		// As a substring, the name would retain the request's whole head.
		if !known {
			site := &traffic.SiteCounts{Host: strings.Clone(name), Exits: map[string]*traffic.ExitCounts{}}
			r.sites[site.Host] = site
		}

		s.Hosts[r.sites[name].Host] = RunHost{Bytes: h.Bytes + add.Bytes, Served: h.Served || add.Served, Failed: h.Failed || add.Failed}
	})
}

// countWait adds a wait of the request to its run.
func (f *failover) countWait(cause WaitCause, d time.Duration) {
	if cause == WaitProxy && f.rules.Budgeted {
		cause = WaitSetting
	}

	f.crawl.update(func(s *RunSummary) {
		w := s.Waits[cause]
		w.Total += d

		if d > w.Longest {
			w.Longest = d
			w.Host = f.target.host
		}

		s.Waits[cause] = w
	})
}

// countHold counts a request that has ended, if it was held after a refusal.
func (f *failover) countHold(count func(*RunHolds)) {
	held := f.waited + f.waitedInVain
	if f.held.Refusals == 0 || held < minCountedHold {
		return
	}

	f.crawl.update(func(s *RunSummary) {
		count(&s.Holds)
		s.Holds.Longest = max(s.Holds.Longest, held)
	})
}

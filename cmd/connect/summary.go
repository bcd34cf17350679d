package connect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/traffic"
)

const (
	summaryTimeout = 2 * time.Second
	// minWait is the shortest wait that is worth a mention.
	minWait = 500 * time.Millisecond
	// maxNamed limits the hosts in a summary, and the words in a default name.
	maxNamed = 3
)

var (
	// plainWord matches a program, a script or a subcommand. Options and URLs may hold secrets, and so may long words.
	plainWord = regexp.MustCompile(`^(/?[\w.][\w.-]*/)*[A-Za-z][\w.-]{0,23}$`)

	waitCauses = map[gateway.WaitCause]string{
		gateway.WaitSite: "the limit of ", gateway.WaitSetting: "the limit that is set for ", gateway.WaitProxy: "a free proxy for ",
	}
)

// defaultName returns the name of a run, such as "scrapy crawl shop on laptop".
func defaultName(args []string) string {
	var words []string

	for i, arg := range args[:min(len(args), maxNamed)] {
		if i > 0 && !plainWord.MatchString(arg) {
			break
		}

		words = append(words, filepath.Base(arg))
	}

	machine, _ := os.Hostname()
	name := text.Head(cmp.Or(strings.Join(words, " "), "connect")+" on "+machine, traffic.MaxRunName, "")

	if !traffic.ValidRunName(name) {
		return "connect"
	}

	return name
}

// summarize explains what went wrong. If w is a terminal, it first writes one line about the run. ctx is canceled if the
// run was interrupted.
func (r *relay) summarize(ctx context.Context, w io.Writer) {
	line, problems := r.summary(ctx)

	if file, ok := w.(*os.File); ok && term.IsTerminal(int(file.Fd())) { // #nosec G115 -- a descriptor
		r.log.warn(line)
	}

	for _, problem := range problems {
		r.log.warn(problem)
	}
}

func (r *relay) summary(ctx context.Context) (line string, problems []string) {
	// Without a command, connect always ends by a signal, which does not reach its clients.
	interrupted := ctx.Err() != nil && r.trust.command != ""

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), summaryTimeout)
	defer cancel()

	// Without an answer, only the relay's own counts are known.
	var s gateway.RunSummary

	body, _ := r.gateway.get(ctx, gateway.PathRun, "application/json", "")
	line = count(int(r.connections.Load()), "connection", "connections") + ", " + text.Bytes(r.bytes.Load())

	if json.Unmarshal(body, &s) == nil {
		line = describeTraffic(&s) + ", " + text.Bytes(r.bytes.Load())

		// The gateway has also counted the connection that asked.
		if int64(s.Connections) <= r.connections.Load() {
			line = "at least " + line
		}
	}

	var refused []string

	for _, code := range slices.Sorted(maps.Keys(s.Refused)) {
		refused = append(refused, fmt.Sprint(s.Refused[code], " ", code))
	}

	busiest, failed, advice := rankHosts(s.Hosts)

	// The gateway sees no request from a client that rejects its certificate.
	for _, authority := range r.trust.unusedHosts() {
		if host, _ := hostname.Normalize(authority); s.Hosts[host] == (gateway.RunHost{}) {
			failed = append(failed, authority)
		}
	}

	if len(r.routes.sites) == 0 {
		line += list("; most traffic: ", busiest[:min(len(busiest), maxNamed)])
	}

	line += list("; refused: ", append(refused, r.log.subjects(kindRefused)...))
	line += list("; direct: ", r.log.subjects(kindDirect))

	problems = advice[:min(len(advice), maxNamed)]

	if len(failed) > 0 {
		problems = append(problems, r.describeFailures(failed))
	}

	// An interrupted crawler abandons its requests too, which says nothing about its timeout.
	if t := s.Timeouts; t.Requests > 0 && !interrupted {
		problems = append(problems, fmt.Sprintf("the crawler gave up on %s that waited in the gateway for up to %s. "+
			"If that is its timeout, pass --client-timeout %[2]s, so that the gateway responds before it", count(t.Requests, "request", "requests"), t.After))
	}

	if h := s.Holds; h.Refused > 0 && h.Served == 0 {
		problems = append(problems, fmt.Sprintf("the gateway held %s for up to %s, and waiting did not help. "+
			"To get each refusal at once, pass --plain", count(h.Refused, "refused request", "refused requests"), h.Longest.Round(time.Second)))
	}

	return line + describeWait(s.Waits), problems
}

// rankHosts returns every host with its traffic, the hosts that only failed for an unknown cause, and the advice about
// the others. The busiest come first.
func rankHosts(hosts map[string]gateway.RunHost) (busiest, failed, advice []string) {
	byTraffic := func(a, b string) int { return cmp.Or(cmp.Compare(hosts[b].Bytes, hosts[a].Bytes), cmp.Compare(a, b)) }

	for _, name := range slices.SortedFunc(maps.Keys(hosts), byTraffic) {
		busiest = append(busiest, name+" "+text.Bytes(hosts[name].Bytes))

		switch h := hosts[name]; {
		case h.Advice != nil:
			advice = append(advice, h.Advice.String())
		case h.Failed && !h.Served:
			failed = append(failed, name)
		}
	}

	return busiest, failed, advice
}

func (r *relay) describeFailures(hosts []string) string {
	message := list("every request failed for ", hosts)

	if len(r.routes.sites) == 0 {
		message += ". For a service of your own, " + ownServiceAdvice
	}

	if !r.trust.opaque {
		message += ". For a site that needs HTTP/2, or the client's own TLS handshake or certificates, try --opaque"
	}

	return message
}

func describeTraffic(s *gateway.RunSummary) string {
	var parts []string

	if s.Requests > 0 || s.Tunnels == 0 {
		parts = append(parts, count(s.Requests, "request", "requests"), count(s.Served, "page", "pages")+" served")
	}

	if s.Tunnels > 0 {
		parts = append(parts, count(s.Tunnels, "opaque tunnel", "opaque tunnels"))
	}

	return strings.Join(append(parts, count(s.Addresses, "address", "addresses")), ", ")
}

// describeWait names the cause of most of the waiting.
func describeWait(waits map[gateway.WaitCause]gateway.RunWait) string {
	var worst gateway.WaitCause

	for cause, w := range waits {
		if w.Longest >= minWait && w.Total > waits[worst].Total {
			worst = cause
		}
	}

	if worst == "" {
		return ""
	}

	w := waits[worst]

	return fmt.Sprintf("; waited up to %s for %s%s", w.Longest.Round(time.Second/10), waitCauses[worst], w.Host)
}

func list(label string, items []string) string {
	switch {
	case len(items) == 0:
		return ""
	case len(items) > maxNamed:
		return fmt.Sprintf("%s%s and %d more", label, strings.Join(items[:maxNamed], ", "), len(items)-maxNamed)
	}

	return label + strings.Join(items, ", ")
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}

	return fmt.Sprint(n, " ", many)
}

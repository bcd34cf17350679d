package trafficapi

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/traffic"
)

// maxRefusalMessage is above the length at which gateways shorten a message.
const maxRefusalMessage = 1024

var reasonPattern = regexp.MustCompile(`^[a-z_]{0,40}$`)

// remedies says what to change, by the cause or else the reason of a refusal.
var remedies = map[string]string{
	reservation.CauseAtCapacity: "add proxies, raise their limit with `fairlead pool set NAME --max-leases`, or lower the crawler's concurrency; `fairlead lease ls` shows who holds the leases",
	reservation.CauseCooldown:   "wait for the cooldowns to end, crawl the site more slowly, or add a fallback pool; `fairlead status --cooling-down` lists them",
	reservation.CauseUnhealthy:  "repair or replace the proxies; `fairlead status` shows why they are not Ready",
	reservation.CauseStarting:   "retry once the pool has a proxy, or retain one with `fairlead pool set NAME --min 1`",
	traffic.CauseNotReplayed:    "`fairlead sites HOST` shows which proxies fail. If one of them hangs, " + traffic.ReplayAdvice("HOST"),
	"no_match":                  "correct the options in the crawler's user name, or add proxies that match them",
	"quota_exceeded":            "lower the crawler's concurrency, or raise its quota with `fairlead token set`",
	"budget_exceeded":           "crawl the site more slowly, or raise its limits with `fairlead sites set`; `fairlead sites HOST` shows them",
	"byte_limit":                "raise the limit or wait for its next period; for a pool's limit, a fallback pool also helps; `fairlead usage` shows what used the bytes",
	"credentials_unavailable":   "repair the proxy's Secret; the API's log has the error",
	"api_unavailable":           "check the API and its lease store with `fairlead status`",
	"client_gone":               "the crawler disconnected while it waited for a lease: add capacity, or make its timeout longer than --gateway-wait (the chart's gateway.extraArgs)",
	"unauthorized":              "use a valid API token as the proxy password; browsers also get one 407 before they send theirs",
	"forbidden":                 "use a token with the crawler scope",
	"invalid_options":           "correct the crawler's user name; the response's body says how",
	"invalid_request":           "correct the crawler's proxy settings or request; the response's body says how",
	"upstream_failed":           "check the site and the proxies; `fairlead sites HOST` shows which proxies fail",
	"bad_certificate":           "if a private CA signed the certificate, " + traffic.ThisInstallation().HowToTrust() + "; to accept any certificate, run `fairlead sites set HOST --insecure-skip-verify`",
	"timeout":                   "check whether the site responds, or raise --gateway-idle-timeout (the chart's gateway.extraArgs)",
}

func addRemedies(refusals []apiclient.Refusal) {
	for i := range refusals {
		r := &refusals[i]
		r.Remedy = cmp.Or(remedies[r.Cause], remedies[r.Reason])
	}
}

func validRefusals(refusals []traffic.Refused) bool {
	return len(refusals) <= traffic.BatchRefusals && !slices.ContainsFunc(refusals, func(r traffic.Refused) bool {
		host, err := hostname.Normalize(r.Host)
		return err != nil || host != r.Host || r.Wait < 0 || len(r.Message) > maxRefusalMessage ||
			!reasonPattern.MatchString(r.Reason) || !reasonPattern.MatchString(r.Cause)
	})
}

// attributeRefusals sets the pools and the namespace of refusals that a client with the given namespaces reported.
func (t *Traffic) attributeRefusals(refusals []traffic.Refused, namespaces access.Namespaces) {
	matching := map[string][]string{}
	for i := range refusals {
		r := &refusals[i]
		if r.Anonymous {
			*r = traffic.Refused{Anonymous: true, Status: r.Status, Reason: r.Reason, Count: r.Count, Wait: r.Wait}
			continue
		}
		// The message may quote a site or a crawler, and is printed to terminals.
		r.Message = strings.Join(strings.FieldsFunc(r.Message, func(c rune) bool { return !unicode.IsPrint(c) }), " ")
		var pools []string
		if r.Terms != nil {
			key := fmt.Sprintf("%q", r.Terms.Selector())
			if _, done := matching[key]; !done {
				matching[key] = t.Fleet.PoolsMatching(*r.Terms, namespaces)
			}
			pools = matching[key]
		}
		r.Namespace = soleNamespace(pools, namespaces)
		r.Pools = slices.DeleteFunc(slices.Clone(pools), func(pool string) bool { return strings.HasSuffix(pool, "/") })
	}
}

// soleNamespace returns the only namespace of the client or else of the sorted pools, or "". Only readers of all
// namespaces see the refusals without one, because their pools and messages may describe other teams' proxies.
func soleNamespace(pools []string, ofClient access.Namespaces) string {
	switch {
	case len(ofClient) == 1:
		return ofClient[0]
	case len(pools) > 0 && access.NamespaceOf(pools[0]) == access.NamespaceOf(pools[len(pools)-1]):
		return access.NamespaceOf(pools[0])
	}
	return ""
}

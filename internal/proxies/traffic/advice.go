package traffic

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// This file, with advice_*.go, explains a bad crawl. A gateway applies it to the counts of a run, for the summary of
// `fairlead connect`. The API applies it to its statistics, for `fairlead sites HOST` and the console.

const (
	// manyShare is the share of a site's responses from which redirects or rejected certificates explain a crawl. An
	// ordinary site sends some pages to its login. If one address in five is redirected to a ban page and the client
	// follows, the redirects are 17 % of the responses.
	manyShare = 0.15
	// minRedirects keeps a trial of a few pages from getting advice.
	minRedirects = 10

	// An exit stands out once it has lost minLost requests and minLostShare of its requests, at timesWorse the rate of
	// the others. Missing pages that fall on exits at random then almost never single one out.
	minLost      = 5
	minLostShare = 0.25
	timesWorse   = 10
)

// poolName matches what is safe in a command. A Proxy outside a pool may have any text as its attribute "pool".
var poolName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]*$`)

// SiteCounts holds the counts of the requests to one host.
type SiteCounts struct {
	Host string
	// Served counts the successful responses, including redirects, and the opened tunnels.
	Served int64
	// BadCertificates counts the requests that failed because the gateway rejected the site's certificate.
	BadCertificates int64
	// LeftSignIn is true if requests without a session have left the address from which their client had signed in.
	LeftSignIn bool
	Redirects  Redirects
	// Exits is indexed by the proxy's namespace/name. It may lack some proxies.
	Exits map[string]*ExitCounts
}

// ExitCounts is one proxy's part in the requests to a site.
type ExitCounts struct {
	// Address is the proxy's host:port, and Pool its attribute "pool".
	Address, Pool string
	Managed       bool
	// Lost counts the requests that ended on this proxy with a failure for the client. A failed attempt that another
	// proxy made up for does not count.
	Served, Lost int64
}

// Installation is how Fairlead is installed, as far as advice depends on that.
type Installation struct {
	// InCluster is true if Fairlead runs in pods, whose flags come from the chart.
	InCluster bool
}

// ThisInstallation returns the installation that this gateway or API belongs to.
func ThisInstallation() Installation {
	return Installation{InCluster: os.Getenv("KUBERNETES_SERVICE_HOST") != ""}
}

// HowToTrust says how to make the gateway trust a site whose certificate is from a private CA.
func (i Installation) HowToTrust() string {
	if i.InCluster {
		return "store that CA as ca.crt in a Secret, and name the Secret in the chart's `gateway.intercept.targetCASecret`, which sets --gateway-target-ca"
	}

	return "restart Fairlead with `--gateway-target-ca CA_FILE` (under systemd, add it to FAIRLEAD_FLAGS in /etc/default/fairlead)"
}

// Advise returns the cause of a bad crawl with its remedy. It returns nil if the crawl went well or the cause is unknown.
func Advise(s *SiteCounts, in Installation) *client.Advice {
	return cmp.Or(s.aboutCertificate(in), s.aboutSignIn(), s.aboutRedirects(), s.aboutExits())
}

// CauseNotReplayed marks a timeout that a second proxy might have avoided, had the site's entry allowed that.
const CauseNotReplayed = "not_replayed"

// ReplayAdvice is the remedy for CauseNotReplayed.
func ReplayAdvice(host string) string {
	return "`fairlead sites set " + text.ShellWord(host) + " --replay` sends such a slow request through a second proxy too, " +
		"at the risk that the site carries it out twice, which can skip a page of an export"
}

func (s *SiteCounts) aboutSignIn() *client.Advice {
	if !s.LeftSignIn {
		return nil
	}

	message := "The crawler signed in to " + s.Host + ". After a refusal, a failure or a limit, its requests went on through other " +
		"addresses, from which the site may not accept the login. To keep one address, use a session."

	return &client.Advice{Cause: "login", Message: message, Command: "fairlead connect --session NAME -- COMMAND"}
}

func (s *SiteCounts) aboutCertificate(in Installation) *client.Advice {
	if float64(s.BadCertificates) <= manyShare*float64(s.Served) {
		return nil
	}

	message := fmt.Sprintf("The gateway rejected the certificate of %s (failed requests: %d). If a private CA signed it, %s. "+
		"If it has expired or is for another name, `fairlead sites set %[1]s --insecure-skip-verify` accepts any certificate.",
		s.Host, s.BadCertificates, in.HowToTrust())

	return &client.Advice{Cause: "certificate", Message: message}
}

func (s *SiteCounts) aboutRedirects() *client.Advice {
	if len(s.Redirects) == 0 {
		return nil
	}

	r := slices.MaxFunc(s.Redirects, byCount)
	if r.Count < minRedirects || float64(r.Count) < manyShare*float64(s.Served) {
		return nil
	}

	a := &client.Advice{Cause: "redirects", Message: fmt.Sprintf("Many pages redirect to one place: %s sent %d requests to %s. ", s.Host, r.Count, r.To)}

	switch {
	case r.RotatedCookie:
		a.Message += "They carried a cookie, which the site may accept from only one address. " +
			"Keep one address with a session; without `connect`, add `session=NAME` to the proxy's user name."
		a.Command = "fairlead connect --session NAME -- COMMAND"
	case r.isSpecific():
		a.Message += "If that is a ban page and not a login, add a ban rule, so that the gateway tries another address."
		a.Command = fmt.Sprintf("fairlead sites set %s --ban-header %s", text.ShellWord(s.Host), text.ShellWord("location: "+r.To))
	default:
		a.Message += "If the site turns addresses away like that, add a ban rule that matches only these redirects; see `fairlead sites set --help`."
	}

	return a
}

func (s *SiteCounts) aboutExits() *client.Advice {
	var (
		name       string
		worst, all ExitCounts
	)

	for _, candidate := range slices.Sorted(maps.Keys(s.Exits)) {
		e := s.Exits[candidate]
		all.Served += e.Served
		all.Lost += e.Lost

		if e.Lost > worst.Lost && e.lostShare() >= minLostShare {
			name = candidate
			worst = *e
		}
	}

	// One more loss is assumed, so that a few successes of the others prove nothing.
	others := ExitCounts{Served: all.Served - worst.Served, Lost: all.Lost - worst.Lost + 1}
	if worst.Lost < minLost || worst.lostShare() < timesWorse*others.lostShare() {
		return nil
	}

	a := &client.Advice{Cause: "exit", Message: fmt.Sprintf("Proxy %s (%s) lost %d of its %d requests to %s, while the other proxies lost %d of %d.",
		name, worst.Address, worst.Lost, worst.Lost+worst.Served, s.Host, others.Lost-1, others.Lost-1+others.Served)}

	switch namespace, member, _ := strings.Cut(name, "/"); {
	case !poolName.MatchString(worst.Pool): // no pool can replace or exclude it
	case worst.Managed:
		a.Message += " To get another address, replace it."
		a.Command = fmt.Sprintf("fairlead pool replace %s/%s %s", namespace, worst.Pool, member)
	default:
		a.Message += " To stop using it for all sites, exclude it."
		a.Command = fmt.Sprintf("fairlead pool set %s/%s --exclude %s", namespace, worst.Pool, member)
	}

	return a
}

func (e *ExitCounts) lostShare() float64 { return float64(e.Lost) / float64(e.Lost+e.Served) }

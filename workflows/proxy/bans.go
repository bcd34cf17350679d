package proxy

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
)

// maxBanTries limits the replacements when the provider keeps assigning banned addresses.
const maxBanTries = 3

// Suspicion tracks a possible ban of the proxy's IP address. It starts when the API sends a lease signal (see
// recordLeaseSignal). The workflow then queries the API for the number of ban reports, which confirms or dismisses
// the ban.
type Suspicion struct {
	// Until is when to stop querying the API; zero before the first query.
	Until time.Time `json:"until,omitzero"`
	// Again means that another lease signal arrived during the query.
	Again bool `json:"again,omitempty"`
	// Counted is the number of ban reports. It stays 0 until that number reaches the Proxy's ban limit.
	Counted int `json:"counted,omitempty"`
	// Targets names the targets that banned the address.
	Targets string `json:"targets,omitempty"`
	// Inherited means that the instance got an address that was already banned.
	Inherited bool `json:"inherited,omitempty"`
}

// recordLeaseSignal records a lease signal, and reports whether it requires a reconcile. The signal carries no
// data. During a drain it means that the last lease may have ended, and otherwise that the address may be
// banned.
func (s *State) recordLeaseSignal() bool {
	switch {
	case s.Stored.Phase == wire.PhaseDraining:
		return true
	case s.Bans == nil, s.bansPublished():
		return false
	case s.Suspicion != nil: // A query for ban reports is already pending, so no further reconcile is needed.
		s.Suspicion.Again = true
		return false
	}
	s.Suspicion = &Suspicion{}
	return true
}

// bansPublished reports whether the status already shows the ban.
func (s *State) bansPublished() bool {
	c := condition(s.Stored.Conditions, wire.ConditionProvisioned)
	return c != nil && (c.Reason == wire.ReasonBanned || c.Reason == wire.ReasonSameAddress)
}

// setBanLimit stores the limit on ban reports that was just read from the Proxy. It discards any earlier count of
// reports, because the limit or its time window may have changed since that count.
func (s *State) setBanLimit(limit *wire.BanLimit) {
	s.Bans = limit
	switch {
	case limit == nil:
		s.Suspicion = nil
	case s.Suspicion != nil:
		s.Suspicion.Counted, s.Suspicion.Inherited = 0, false
	}
}

// recordBans applies the API's count of ban reports.
func (s *State) recordBans(bans int) {
	switch sus := s.Suspicion; {
	case bans >= s.Bans.Count:
		sus.Counted = bans
	case sus.Inherited && s.rejectsInheritedBan(bans):
	case sus.Again:
		s.Suspicion = &Suspicion{}
	default:
		s.Suspicion = nil
	}
}

// rejectsInheritedBan reports whether an instance is replaced because its address was already banned. The successor
// of a banned instance always is, up to maxBanTries. For any other, the inherited ban counts as one more report.
func (s *State) rejectsInheritedBan(reports int) bool {
	if last, banned := s.parseBan(s.ReplaceSeen); banned {
		return last.tries < maxBanTries
	}
	return reports+1 >= s.Bans.Count
}

// ban describes a banned address. The workflow requests a new instance by writing the ban to the Proxy's replace
// annotation, from where it is copied to status.observedReplace.
//
// Storing the ban on the Proxy lets it survive a terminated workflow. The next workflow can still detect that the
// new instance got the same address.
type ban struct {
	// tries counts the replacements since the ban was reported, including the one that the annotation requests.
	tries   int
	address string
	summary string
}

func (b ban) value() string {
	return wire.BansPrefix + strconv.Itoa(b.tries) + "/" + b.address + " " + b.summary
}

// parseBan decodes a value of the replace annotation. found is false if the value is not a ban.
func (s *State) parseBan(value string) (b ban, found bool) {
	rest, ours := strings.CutPrefix(value, wire.BansPrefix)
	head, summary, _ := strings.Cut(rest, " ")
	tries, address, _ := strings.Cut(head, "/")
	n, err := strconv.Atoi(tries)
	return ban{n, address, summary}, ours && err == nil && address != ""
}

// banSummary describes the counted bans.
func (s *State) banSummary(want wire.Claim) string {
	count, window := strconv.Itoa(s.Suspicion.Counted), want.Bans.Window.String()

	if s.Suspicion.Targets == "" {
		return newMessage(msgBanReports, count, window).text
	}

	return newMessage(msgBanTargets, count, window, s.Suspicion.Targets).text
}

// decideRunning keeps a running instance in service, unless its address was banned.
func decideRunning(s State, want wire.Claim, cur *Record) decision {
	v := decision{healthPhase(s.healthOf(cur.Incarnation)), wire.ReasonCreated, message{}, Step{Kind: AwaitSignal}}
	if want.Bans == nil {
		return v
	}
	b, banned := s.parseBan(s.ReplaceSeen)
	switch again := banned && s.hasAddress(cur, b.address); {
	case again && b.tries >= maxBanTries:
		v.reason = wire.ReasonSameAddress
		v.msg = newMessage(msgSameAddress, b.address, b.summary, strconv.Itoa(b.tries))
	case again:
		b.tries++
		v.step = Step{Kind: RequestReplacement, Entry: cur.Entry, Value: b.value()}
	case s.Suspicion == nil:
	case s.Suspicion.Counted >= want.Bans.Count:
		b = ban{1, s.exitAddress(cur), s.banSummary(want)}
		v.step = Step{Kind: RequestReplacement, Entry: cur.Entry, Value: b.value()}
	case s.Suspicion.Inherited:
		if !banned {
			b.tries = 0
		}
		b = ban{b.tries + 1, s.exitAddress(cur), newMessage(msgBanInherited, cmp.Or(s.Suspicion.Targets, "a target")).text}
		v.step = Step{Kind: RequestReplacement, Entry: cur.Entry, Value: b.value()}
	default:
		v.step = Step{Kind: Count, Entry: cur.Entry}
	}
	return v
}

// exitAddress returns the address from which targets see cur's requests. It prefers the exit IP that a probe
// found, then the exit IP that the provider reported, and then the instance's host.
func (s *State) exitAddress(cur *Record) string {
	if h := s.healthOf(cur.Incarnation); h != nil && h.ExitIP != "" {
		return h.ExitIP
	}
	return cmp.Or(cur.Seen.ExitIP, cur.Seen.Host)
}

// hasAddress reports whether address is cur's host or exit address. Either counts, because the exit address may
// not be known yet.
func (s *State) hasAddress(cur *Record, address string) bool {
	return address == cur.Seen.Host || address == s.exitAddress(cur)
}

// decideEndpoint handles an External proxy, which has no instance to replace. A ban is only reported in the
// status, once per address.
func decideEndpoint(s State, want wire.Claim, now time.Time) decision {
	v := decision{healthPhase(s.healthOf(0)), wire.ReasonExternal, message{}, Step{Kind: AwaitSignal}}
	if want.Bans == nil {
		return v
	}
	published := condition(s.Stored.Conditions, wire.ConditionProvisioned)
	at := wire.Endpoint{Host: s.Stored.Host, Port: s.Stored.Port}
	switch {
	case published != nil && published.Reason == wire.ReasonBanned && at == *want.Endpoint:
		v.reason, v.msg = published.Reason, message{string(msgExternalBanned), published.Message}
	case s.Suspicion == nil:
	case s.Suspicion.Counted >= want.Bans.Count:
		v.reason = wire.ReasonBanned
		v.msg = newMessage(msgExternalBanned, fmt.Sprintf("%s:%d", at.Host, at.Port), s.banSummary(want), now.UTC().Format("2006-01-02 15:04"))
		// Set the message key that the first case above will use on the next reconcile. The workflow compares
		// messages by key, so a different key would publish the ban twice.
		v.msg.key = string(msgExternalBanned)
	default:
		v.step = Step{Kind: Count}
	}
	return v
}

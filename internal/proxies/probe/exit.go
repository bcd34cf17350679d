package probe

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

var (
	// addressFields are the names under which echo services return the caller's address, as normalized by
	// fieldName. The empty name stands for a body that consists of the address alone.
	addressFields = []string{"", "ip", "origin", "ipaddr", "ipaddress", "remoteaddr", "remoteaddress", "remoteip", "clientip", "query", "address"}
	// forwardingHeaders are the headers in which proxies pass on their client's address.
	forwardingHeaders = []string{"X-Forwarded-For", "Forwarded", "X-Real-IP", "X-Client-IP", "Client-IP", "True-Client-IP"}
)

// echoed holds the details that a target echoed about the request it received.
type echoed struct {
	exit netip.Addr
	// leak is the header that revealed the client's address, if any.
	leak string
	// failed is true if the target did not answer with 200, so a leak could not have been seen.
	failed bool
}

// checkExit adds the exit address (the address that targets see) to a passing result. It fails the result if that
// address is unexpected, or is required but unknown, or if the proxy reveals its client's address.
func checkExit(ctx context.Context, t Target, r Result, attempts []attempt) Result {
	x := t.Check.Exit
	seen, whyUnknown := findExit(ctx, t, attempts)
	switch {
	case seen.exit.IsValid():
		r.ExitIP = seen.exit.String()
	case x.required():
		return failed(ExitUnknown, "%s", whyUnknown)
	case x.EchoURL != "" && r.Message == "":
		r.Message = sanitizeMessage(whyUnknown)
	}
	switch {
	case x.Expect.IsValid() && !x.Expect.Contains(seen.exit):
		r.Verdict, r.Message = WrongExit, fmt.Sprintf("exit address is %s, expected %s (healthCheck.exit.expect)", seen.exit, x.Expect)
	case seen.leak != "":
		r.Verdict, r.Message = LeaksClient, "the proxy reveals its client's address to targets in the "+seen.leak+" header; configure it to omit the header (Squid: forwarded_for delete)"
	case seen.failed && t.Published.Verdict == LeaksClient:
		r.Verdict = LeaksClient
		r.Message = "the proxy revealed its client's address to targets in an earlier probe; " + r.Message
	}
	return r
}

// findExit finds the exit address by querying the echo URL. If no echo URL is configured, it looks in the responses
// that the probe URLs already returned.
func findExit(ctx context.Context, t Target, attempts []attempt) (seen echoed, whyUnknown string) {
	const remedy = "set healthCheck.exit.echoURL to a URL that returns the caller's address as text or JSON"
	if u := t.Check.Exit.EchoURL; u != "" {
		resp := fetch(ctx, t, u)
		got := fmt.Sprintf("answered %d without an address", resp.status)
		if resp.err != nil {
			got = "failed: " + resp.explain()
		}
		return resp.echoed(), fmt.Sprintf("exit address unknown: %s %s; %s", origin(u), got, remedy)
	}
	for _, a := range attempts {
		if a.Verdict.OK() {
			e := a.response.echoed()
			seen = echoed{exit: cmp.Or(seen.exit, e.exit), leak: cmp.Or(seen.leak, e.leak)}
		}
	}
	return seen, "exit address unknown: " + remedy
}

func (resp response) echoed() (e echoed) {
	if resp.err != nil || resp.status != http.StatusOK {
		return echoed{failed: true}
	}
	fields := parseFields(strings.TrimSpace(strings.TrimPrefix(string(resp.body), "\ufeff")))
	for _, name := range addressFields {
		// httpbin returns the whole forwarding chain, which ends with the exit address.
		if chain := parseAddresses(fields[name]); len(chain) > 0 {
			e.exit = chain[len(chain)-1]
			delete(fields, name)
			break
		}
	}
	for _, header := range forwardingHeaders {
		// The header's first address names the client. It is a leak if it is the prober's own address, or if it is
		// not the exit address. The exit address is allowed because the target's load balancer may have added it.
		chain := parseAddresses(fields[fieldName(header)])
		if len(chain) > 0 && (chain[0] == resp.local || e.exit.IsValid() && chain[0] != e.exit) {
			e.leak = header
			break
		}
	}
	return e
}

// parseFields reads a bare address, JSON, or lines of "name: value" or "name=value".
func parseFields(body string) map[string]string {
	fields := map[string]string{}
	var document any
	if json.Unmarshal([]byte(body), &document) == nil {
		flatten(fields, "", document)
		return fields
	}
	if _, err := netip.ParseAddr(body); err == nil {
		fields[""] = body
	}
	for line := range strings.Lines(body) {
		if i := strings.IndexAny(line, ":="); i > 0 {
			fields[fieldName(line[:i])] = line[i+1:]
		}
	}
	return fields
}

// flatten collects the strings of a JSON value by their innermost name.
func flatten(fields map[string]string, name string, value any) {
	switch v := value.(type) {
	case string:
		if _, taken := fields[name]; !taken {
			fields[name] = v
		}
	case []any:
		for _, item := range v {
			flatten(fields, name, item)
		}
	case map[string]any:
		keys := slices.Sorted(maps.Keys(v))
		for _, k := range keys { // outer fields take precedence over nested ones
			if text, ok := v[k].(string); ok {
				flatten(fields, fieldName(k), text)
			}
		}
		for _, k := range keys {
			flatten(fields, fieldName(k), v[k])
		}
	}
}

var separators = strings.NewReplacer("-", "", "_", "", " ", "")

// fieldName gives X-Real-IP, x_real_ip and CGI's HTTP_X_REAL_IP the same name.
func fieldName(name string) string {
	return separators.Replace(strings.TrimPrefix(strings.ToLower(name), "http_"))
}

// parseAddresses reads a list of addresses with optional ports, or the for= values of RFC 7239.
func parseAddresses(list string) []netip.Addr {
	var addresses []netip.Addr
	for item := range strings.FieldsFuncSeq(strings.ToLower(list), func(r rune) bool { return r == ',' || r == ';' }) {
		item = strings.Trim(strings.TrimPrefix(strings.TrimSpace(item), "for="), `"`)
		if withPort, err := netip.ParseAddrPort(item); err == nil {
			item = withPort.Addr().String()
		}
		if ip, err := netip.ParseAddr(strings.Trim(item, "[]")); err == nil && ip.Zone() == "" {
			addresses = append(addresses, ip.Unmap())
		}
	}
	return addresses
}

package proxylist

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/publicsuffix"
)

var (
	errFormat    = errors.New("expected host:port, host:port:user:password, user:password@host:port or a URL; describe other layouts with --format or list.format")
	errHost      = errors.New("the host is not a DNS name or an IP address (write IPv6 as [address]:port)")
	errPort      = errors.New("the port is not a number between 1 and 65535, or a range of them")
	errAmbiguous = errors.New("the entry is ambiguous: both ends look like host:port; give the field order with --format or list.format, such as user:password@host:port")

	schemePrefix = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9]*)://`)
	protocolName = regexp.MustCompile(`^(?i)(https?|http\(s\)|socks ?(v?[45][ah]?)?)([ ,/|+]+(https?|(socks)?[45][ah]?))*$`)
	rangeSuffix  = regexp.MustCompile(`:\d+(-\d+)/?$`)
	// escapeBraces lets url.Parse accept login placeholders such as {session}.
	escapeBraces = strings.NewReplacer("{", "%7B", "}", "%7D")
	// hostName matches a DNS name. Its last label must contain a letter, which excludes malformed IPv4
	// addresses.
	hostName = regexp.MustCompile(`^([a-z0-9_-]{1,63}\.)*[a-z0-9_-]*[a-z][a-z0-9_-]*$`)
)

// An item is a parsed entry whose port range is not expanded yet. It stands for one Entry for each port from Port
// to lastPort.
type item struct {
	Entry
	lastPort int32
	// httpsURL is set if the entry is written with https://. Only that proves TLS to the proxy, which a label does not.
	httpsURL bool
}

// NormalizeScheme maps a vendor's spelling of a protocol to http, https or socks5. If scheme lists several
// protocols, such as "HTTP, SOCKS5", it prefers http, then socks5, then https.
func NormalizeScheme(scheme string) (string, error) {
	names := strings.FieldsFunc(strings.ToLower(scheme), func(r rune) bool { return strings.ContainsRune(" ,/|+(", r) })
	has := func(name string) bool { return slices.Contains(names, name) }
	switch {
	case has("http"):
		return "http", nil
	case slices.ContainsFunc([]string{"socks5", "socks5h", "socksv5", "5"}, has), has("socks") && !has("4"):
		return "socks5", nil
	case has("https"):
		return "https", nil
	}
	return "", errors.New("the scheme is not http, https or socks5")
}

func isProtocol(s string) bool {
	return len(s) >= len("http") && strings.ContainsAny(s[:1], "hHsS") && protocolName.MatchString(s)
}

// parseItem parses one entry whose fields are separated by colons and at signs.
func parseItem(text string) (item, error) {
	text = strings.TrimSpace(text)
	if len(text) > 1 && text[0] == '"' && text[len(text)-1] == '"' {
		text = text[1 : len(text)-1]
	}
	prefix := schemePrefix.FindStringSubmatch(text)
	if prefix == nil {
		return parseWithProtocolField(text)
	}
	if e, ok := parseURL(text); ok {
		return e, nil
	}
	// Vendors also put a scheme before the other forms, and leave passwords unescaped.
	e, err := parseBare(text[len(prefix[0]):])
	e.Scheme = prefix[1]
	e.httpsURL = isHTTPSURL(text)

	return e, err
}

func isHTTPSURL(text string) bool { return strings.HasPrefix(strings.ToLower(text), "https://") }

func parseURL(text string) (item, bool) {
	var lastPort string
	if m := rangeSuffix.FindStringSubmatchIndex(text); m != nil {
		text, lastPort = text[:m[2]], text[m[2]:m[3]]
	}
	u, err := url.Parse(escapeBraces.Replace(text))
	if err != nil || len(u.Path) > 1 || strings.ContainsAny(text, "?#") {
		return item{}, false
	}
	e, err := parseAddress(u.Host + lastPort)
	e.Scheme, e.Username = u.Scheme, u.User.Username()
	e.Password, _ = u.User.Password()
	e.httpsURL = isHTTPSURL(text)
	// Reject the result if its user name looks more like a host than its host does. Some vendors put the address
	// first, as in http://10.0.0.1:8080@user:1234, and url.Parse then takes the address for the login.
	other, otherErr := newItem(e.Username, e.Password)
	return e, err == nil && (otherErr != nil || hostRank(other.Host) <= hostRank(e.Host))
}

// parseWithProtocolField parses an entry that has no scheme:// prefix. The entry may name its protocol in the first
// or last field instead, as in host:port:socks5.
func parseWithProtocolField(text string) (item, error) {
	first, afterFirst, _ := strings.Cut(text, ":")
	colon := strings.LastIndex(text, ":")
	for _, split := range [][2]string{{first, afterFirst}, {text[colon+1:], text[:max(0, colon)]}} {
		if !isProtocol(split[0]) {
			continue
		}
		// Accept the field as a protocol only if the rest has both a user and a password, or neither. In
		// http:password@host:port, the rest has only half a login, so "http" is the user name.
		if e, err := parseBare(split[1]); err == nil && (e.Username == "") == (e.Password == "") {
			e.Scheme = split[0]
			return e, nil
		}
	}
	return parseBare(text)
}

// parseBare parses an entry without a scheme. It tries each field order, and picks the one whose host looks most
// like a host (see hostRank). If two orders tie, it returns errAmbiguous. The exception is a tie between hosts
// of rank 0 (single words such as "proxy"), where the more common field order wins.
func parseBare(text string) (item, error) {
	best, err := parseAddressFirst(text)
	tied := false
	for _, split := range splitLogin(text) {
		e, splitErr := parseAddress(split.address)
		e.Username, e.Password, _ = strings.Cut(split.login, ":")
		switch {
		case splitErr != nil:
			if err != nil && split.conventional {
				err = splitErr
			}
		case err != nil || hostRank(e.Host) > hostRank(best.Host):
			best, err, tied = e, nil, false
		case hostRank(e.Host) == hostRank(best.Host):
			tied = hostRank(e.Host) > 0
		}
	}
	if tied {
		return item{}, errAmbiguous
	}
	return best, err
}

type loginSplit struct {
	address, login string
	conventional   bool
}

// splitLogin returns the readings of text as login@address, address@login and login:address.
func splitLogin(text string) (splits []loginSplit) {
	if at := strings.LastIndex(text, "@"); at >= 0 {
		address, login, _ := strings.Cut(text, "@")
		splits = []loginSplit{{strings.TrimSuffix(text[at+1:], "/"), text[:at], true}, {address: address, login: login}}
	}
	end := strings.LastIndex(text, ":[")
	if end < 0 {
		end = strings.LastIndex(text[:max(0, strings.LastIndex(text, ":"))], ":")
	}
	if end > 0 && strings.Contains(text[:end], ":") && !isBareIPv6(text) {
		splits = append(splits, loginSplit{address: text[end+1:], login: text[:end]})
	}
	return splits
}

// hostRank rates how likely it is that host is a host rather than a user name. The rank is 3 for an IP address,
// 2 for localhost or a name with a known suffix, 1 for another name with a dot, and 0 for a single label.
func hostRank(host string) int {
	if _, err := netip.ParseAddr(host); err == nil {
		return 3
	}
	last := host[strings.LastIndex(host, ".")+1:]
	_, public := publicsuffix.PublicSuffix(host)
	switch {
	case last == host && host != "localhost":
		return 0
	case public || slices.Contains([]string{"example", "test", "localhost", "local", "internal", "lan", "svc"}, last):
		return 2
	}
	return 1
}

// isBareIPv6 reports whether text looks like an IPv6 address without brackets. Such text is ambiguous, because its
// last group could be a port.
func isBareIPv6(text string) bool {
	_, err := netip.ParseAddr(text[:max(0, strings.LastIndex(text, ":"))])
	return err == nil && strings.Count(text, ":") > 1 || strings.Contains(text, "::") && !strings.ContainsAny(text, "[.")
}

// parseAddressFirst parses host:port and host:port:user:password.
func parseAddressFirst(text string) (item, error) {
	if isBareIPv6(text) {
		return item{}, errHost
	}
	bracket := 0
	if strings.HasPrefix(text, "[") {
		bracket = strings.Index(text, "]") + 1
	}
	fields := strings.SplitN(text[bracket:], ":", 4)
	if len(fields) != 2 && len(fields) != 4 {
		return item{}, errFormat
	}
	e, err := newItem(text[:bracket]+fields[0], fields[1])
	if len(fields) == 4 {
		e.Username, e.Password = fields[2], fields[3]
	}
	return e, err
}

func parseAddress(address string) (item, error) {
	e, err := parseAddressFirst(address)
	if err == nil && e.Username+e.Password != "" {
		err = errFormat
	}
	return e, err
}

func newItem(host, ports string) (item, error) {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil && ip.Zone() == "" {
		host = ip.Unmap().String()
	} else if len(host) > 253 || !hostName.MatchString(host) {
		return item{}, errHost
	}
	from, to, isRange := strings.Cut(strings.TrimSuffix(ports, ".0"), "-") // spreadsheets export 8080.0
	if !isRange {
		to = from
	}
	first, firstErr := strconv.ParseUint(from, 10, 16)
	last, lastErr := strconv.ParseUint(to, 10, 16)
	if cmp.Or(firstErr, lastErr) != nil || first == 0 || last < first {
		return item{}, errPort
	}

	return item{Entry: Entry{Host: host, Port: int32(first)}, lastPort: int32(last)}, nil
}

func (e Entry) checkCredentials() error {
	both := e.Username + e.Password
	switch {
	case e.Username == "" && e.Password != "":
		return errors.New("the entry has a password but no user name")
	case strings.Contains(e.Username, ":"):
		return errors.New("the user name contains a colon")
	case !utf8.ValidString(both) || strings.ContainsFunc(both, unicode.IsControl):
		return errors.New("the credentials contain control characters or are not UTF-8")
	}
	return nil
}

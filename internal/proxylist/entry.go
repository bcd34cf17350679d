package proxylist

import (
	"errors"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

var (
	errFormat    = errors.New("expected host:port, host:port:user:password, user:password@host:port or a URL; CSV needs a header with host and port")
	errHost      = errors.New("the host is not a DNS name or an IP address (write IPv6 as [address]:port)")
	errPort      = errors.New("the port is not a number between 1 and 65535")
	errAmbiguous = errors.New("the entry is ambiguous: both ends look like host:port; write a URL with a percent-encoded password")

	schemePrefix    = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9]*)://`)
	trailingComment = regexp.MustCompile(`\s+(#|//).*$`)
	// escapeBraces lets url.Parse accept login placeholders such as {session}.
	escapeBraces = strings.NewReplacer("{", "%7B", "}", "%7D")
	// The last label is not numeric, which excludes malformed IPv4 addresses.
	hostName = regexp.MustCompile(`^([a-z0-9_-]{1,63}\.)*[a-z0-9_-]*[a-z][a-z0-9_-]*$`)
)

// NormalizeScheme maps a vendor's spelling of a protocol to http, https or socks5.
func NormalizeScheme(scheme string) (string, error) {
	switch scheme = strings.ToLower(scheme); scheme {
	case "http", "https":
		return scheme, nil
	case "http/https", "http(s)":
		return "http", nil
	case "socks", "socks5", "socks5h":
		return "socks5", nil
	}
	return "", errors.New("the scheme is not http, https or socks5")
}

// splitItems returns the entries on a line. Passwords may contain separators, so a line is
// split only if at least two of its parts are entries, or if it has no password.
func splitItems(line string) []string {
	line = strings.TrimSpace(trailingComment.ReplaceAllString(line, ""))
	for _, separator := range ";, \t" {
		if !strings.ContainsRune(line, separator) {
			continue
		}
		parts := strings.FieldsFunc(line, func(r rune) bool { return r == separator })
		valid := 0
		for _, part := range parts {
			if _, err := parseItem(part); err == nil {
				valid++
			}
		}
		if _, err := parseItem(line); valid > 1 || err != nil && valid == len(parts) {
			return parts
		}
	}
	return []string{line}
}

func parseItem(item string) (Entry, error) {
	item = strings.TrimSpace(item)
	if len(item) > 1 && item[0] == '"' && item[len(item)-1] == '"' {
		item = item[1 : len(item)-1]
	}
	prefix := schemePrefix.FindStringSubmatch(item)
	if prefix == nil {
		return parseBare(item)
	}
	if e, ok := parseURL(item); ok {
		return e, nil
	}
	// Vendors also put a scheme before the other forms, and leave passwords unescaped.
	e, err := parseBare(item[len(prefix[0]):])
	e.Scheme = prefix[1]
	return e, err
}

func parseURL(item string) (Entry, bool) {
	u, err := url.Parse(escapeBraces.Replace(item))
	if err != nil || len(u.Path) > 1 || strings.ContainsAny(item, "?#") {
		return Entry{}, false
	}
	e, err := parseAddress(u.Host)
	e.Scheme, e.Username = u.Scheme, u.User.Username()
	e.Password, _ = u.User.Password()
	return e, err == nil
}

// parseBare parses the forms without a scheme. If both the start and the end of item look
// like an address, the one with a qualified host wins.
func parseBare(item string) (Entry, error) {
	first, firstErr := parseAddressFirst(item)
	at := strings.LastIndex(item, "@")
	if at < 0 {
		return first, firstErr
	}
	last, lastErr := parseAddress(strings.TrimSuffix(item[at+1:], "/"))
	last.Username, last.Password, _ = strings.Cut(item[:at], ":")
	switch {
	case firstErr != nil:
		return last, lastErr
	case lastErr != nil:
		return first, nil
	case qualified(first.Host) == qualified(last.Host):
		return Entry{}, errAmbiguous
	case qualified(first.Host):
		return first, nil
	}
	return last, nil
}

func qualified(host string) bool { return strings.ContainsAny(host, ".:") }

// parseAddressFirst parses host:port and host:port:user:password.
func parseAddressFirst(item string) (Entry, error) {
	if _, err := netip.ParseAddr(item[:max(0, strings.LastIndex(item, ":"))]); err == nil && strings.Count(item, ":") > 1 {
		return Entry{}, errHost // IPv6 without brackets: the last group may or may not be a port
	}
	bracket := 0
	if strings.HasPrefix(item, "[") {
		bracket = strings.Index(item, "]") + 1
	}
	fields := strings.SplitN(item[bracket:], ":", 4)
	if len(fields) != 2 && len(fields) != 4 {
		return Entry{}, errFormat
	}
	e, err := newEntry(item[:bracket]+fields[0], fields[1])
	if len(fields) == 4 {
		e.Username, e.Password = fields[2], fields[3]
	}
	return e, err
}

func parseAddress(address string) (Entry, error) {
	e, err := parseAddressFirst(address)
	if err == nil && e.Username+e.Password != "" {
		err = errFormat
	}
	return e, err
}

func newEntry(host, port string) (Entry, error) {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil && ip.Zone() == "" {
		host = ip.Unmap().String()
	} else if len(host) > 253 || !hostName.MatchString(host) {
		return Entry{}, errHost
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 {
		return Entry{}, errPort
	}
	return Entry{Host: host, Port: int32(n)}, nil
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

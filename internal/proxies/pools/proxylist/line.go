package proxylist

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	errExtraFields = errors.New("the fields beside the address are ambiguous, and may hold a login; " +
		"name them with --format or list.format, such as 'host,port,user,password,country' or 'host:port user password'")

	countryCode     = regexp.MustCompile(`^[A-Z]{2}$`)
	trailingComment = regexp.MustCompile(`\s+(#|//).*$`)
	// noteStart matches the first word of a note after an entry. Published proxy lists add such notes. The word is
	// a country code ("DE"), flag letters ("-H"), both ("DE-H"), the start of a bracketed remark, a mark ("+"), a
	// latency ("120ms") or a level of anonymity ("elite").
	noteStart = regexp.MustCompile(`^([A-Z]{2}(-[A-Z!-]+)?|-[NAH][S!-]*|[(\[].*|[-+!*]+|[\d.]+m?s|(?i:elite|anonymous|transparent))$`)
)

// splitItems returns the entries on a line. Passwords may contain separators, so a line is split only if at least
// two of its parts are entries. If stray separators around a single entry keep the line from parsing, they are
// stripped.
func splitItems(line string) []string {
	for _, separator := range ";, \t" {
		if !strings.ContainsRune(line, separator) {
			continue
		}
		parts := strings.FieldsFunc(line, func(r rune) bool { return r == separator })
		valid, qualified := 0, 0
		for _, part := range parts {
			if e, err := parseItem(part); err == nil {
				valid, qualified = valid+1, qualified+min(1, hostRank(e.Host))
			}
		}
		// A part such as "alice:1234" parses as host:port, but may be a login. So if exactly one part has a
		// qualified host (an IP address, a name with a dot or localhost), the line is treated as one entry with
		// its login rather than as two entries.
		if _, err := parseItem(line); valid > 1 && qualified != 1 || err != nil && valid == len(parts) && valid == 1 {
			return parts
		}
	}
	return []string{line}
}

// parseLine parses a line that is either an entry, optionally followed by a note, or a row of a headerless table.
func parseLine(line string) (item, error) {
	line = strings.TrimSpace(line)
	e, err := parseItem(line)
	if err == nil && !strings.ContainsAny(line, " \t,;|") {
		return e, nil
	}
	for _, separator := range ",;|\t" {
		if cells := splitCells(line, separator); len(cells) > 1 {
			// If the whole line also parsed as one entry, the separator is probably a character in its user name
			// or password, so the cells are not used. The exception is when one cell turns out to name the
			// protocol, as in "host:port:user:password,socks5".
			if row, found, rowErr := parseCells(cells); found && (err != nil || rowErr == nil && row.Scheme != "" && row.Scheme != e.Scheme) {
				return row, suggestFormat(rowErr, cells, row.Host)
			}
		}
	}
	if words := strings.Fields(line); len(words) > 1 {
		return parseWords(words, cmp.Or(err, errExtraFields))
	}
	return e, err
}

// suggestFormat replaces errExtraFields with an error that suggests a format for these cells.
func suggestFormat(err error, cells []string, host string) error {
	at := slices.IndexFunc(cells, func(cell string) bool { return strings.Contains(strings.ToLower(cell), host) })
	if !errors.Is(err, errExtraFields) || at < 0 {
		return err
	}
	names := slices.Repeat([]string{"-"}, len(cells))
	if i := slices.IndexFunc(cells, countryCode.MatchString); i >= 0 {
		names[i] = "country"
	}
	if i := slices.IndexFunc(cells, isProtocol); i >= 0 {
		names[i] = "scheme"
	}
	names[at] = "host"
	if _, err := parseItem(cells[at]); err != nil && at+1 < len(cells) {
		names[at+1] = "port"
	}
	return fmt.Errorf("the fields beside the address are ambiguous, and may hold a login; name them with --format or list.format, "+
		"such as '%s', and replace each - (skipped) by user, password or an attribute's name as needed", strings.Join(names, ","))
}

func hasLogin(text string) bool {
	e, err := parseItem(text)
	return err == nil && e.Username != ""
}

// parseCells reads the cells of a row without a header. It reports whether they hold an address.
func parseCells(cells []string) (e item, found bool, err error) {
	e, rest, found := takeAddress(cells)
	found = found && hostRank(e.Host) > 0 // rejects single-label hosts, so that "Total,250" is not an address
	rest = slices.DeleteFunc(rest, func(cell string) bool { return cell == "" })
	if len(rest) == 1 && strings.Contains(rest[0], ":") {
		rest = strings.SplitN(rest[0], ":", 2)
	}
	switch {
	case len(rest) == 0, len(rest) == 1 && noteStart.MatchString(rest[0]):
		return e, found, nil
	case len(rest) == 2 && e.Username == "" && !slices.ContainsFunc(rest, noteStart.MatchString):
		e.Username, e.Password = rest[0], rest[1]
		return e, found, nil
	}
	return e, found, errExtraFields
}

// parseWords parses a line of words that starts with an address or a protocol. For any other line, it returns the
// error passed as notFound. Two words after the address could be either a login or a free-text note. They are read
// as a login only if the host and port are separate words too, as in "host port user password".
func parseWords(words []string, notFound error) (item, error) {
	e, rest, found := takeAddress(words)
	switch {
	case !found || hostRank(e.Host) == 0 || !strings.Contains(strings.ToLower(words[0]), e.Host) && !isProtocol(words[0]):
		return item{}, notFound
	case len(rest) == 0, noteStart.MatchString(rest[0]):
		return e, nil
	case e.Username != "":
		return item{}, errExtraFields
	case len(rest) == 1 && !strings.Contains(rest[0], ":"):
		return e, nil
	case len(rest) == 1, slices.Contains(words, e.Host):
		e, _, err := parseCells(words)
		return e, err
	}
	return item{}, errExtraFields
}

// takeAddress returns the most plausible address in cells, and the remaining cells. The address is one cell, or
// a host cell followed by a port cell. A cell that names a protocol is also removed, and supplies the scheme if
// the address has none.
func takeAddress(cells []string) (best item, rest []string, found bool) {
	for i, cell := range cells {
		end := i + 1
		e, err := parseItem(cell)
		if err != nil && end < len(cells) {
			e, err = hostAndPort(cell, cells[end])
			end++
		}
		if err == nil && (!found || hostRank(e.Host) > hostRank(best.Host)) {
			best, rest, found = e, slices.Concat(cells[:i], cells[end:]), true
		}
	}
	protocol := func(cell string) string { return strings.Trim(cell, "()[],") }
	if i := slices.IndexFunc(rest, func(cell string) bool { return isProtocol(protocol(cell)) }); i >= 0 {
		best.Scheme, rest = cmp.Or(best.Scheme, protocol(rest[i])), slices.Delete(rest, i, i+1)
	}
	return best, rest, found
}

// hostAndPort parses an address from separate host and port cells. The host's cell may also contain a scheme, a
// login or a repeated port.
func hostAndPort(host, port string) (item, error) {
	e, err := newItem(host, port)
	if !errors.Is(err, errHost) {
		return e, err
	}
	if full, fullErr := parseItem(host); fullErr == nil {
		e, err = newItem(full.Host, port)
		e.Scheme, e.Username, e.Password = full.Scheme, full.Username, full.Password
	} else if prefix := schemePrefix.FindStringSubmatch(host); prefix != nil {
		e, err = newItem(host[len(prefix[0]):], port)
		e.Scheme = prefix[1]
	}

	e.httpsURL = isHTTPSURL(host)

	return e, err
}

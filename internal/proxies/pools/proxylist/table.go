package proxylist

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// maxAttributeBytes limits the value of a proxy's attribute. A lease selector cannot match a longer value.
	maxAttributeBytes = 253
	// maxCodeBytes is the maximum length of a short code, such as a country code. A value this short is assumed
	// not to be a password.
	maxCodeBytes = 3
)

// table is the layout of a list with named fields. A column index is -1 if the column is absent.
type table struct {
	separator                              rune
	names                                  []string
	kinds                                  []kind
	host, port, username, password, scheme int
	// portScheme is "socks5" if the port is read from a column whose heading names a SOCKS port, and otherwise "".
	portScheme string
	// byProtocol is true if every heading is a protocol, as in "http,socks5". Each cell then holds a complete
	// proxy entry, whose scheme defaults to the heading of its column.
	byProtocol bool
	// keys has the JSON key of each column. It is nil if the list is not JSON.
	keys []string
}

// parseHeader returns the layout that a CSV header describes, or nil if line is not a CSV header.
func parseHeader(line, defaultScheme string) *table {
	if strings.ContainsAny(line, ":@") && !strings.Contains(strings.ToLower(line), ":port") {
		return nil
	}
	for _, separator := range ",;\t|" {
		cells := splitCells(line, separator)
		if slices.ContainsFunc(cells, func(cell string) bool { return cell != "" && strings.Trim(cell, "0123456789.") == "" }) {
			return nil // a row of data, such as "proxy,3128"
		}
		t := newTable(cells, defaultScheme)
		t.separator = separator
		t.byProtocol = len(cells) > 0 && !slices.ContainsFunc(cells, func(cell string) bool { return !isProtocol(cell) || strings.ContainsAny(cell, ",|") })
		if t.byProtocol || t.host >= 0 && !strings.ContainsAny(cells[t.host], ",;\t|") {
			return t
		}
	}
	return nil
}

func newTable(headings []string, defaultScheme string) *table {
	t := &table{}
	for _, heading := range headings {
		t.names, t.kinds = append(t.names, columnName(heading)), append(t.kinds, kindOf(heading))
	}
	t.host, t.port = findColumn(t.names, hostColumns), findColumn(t.names, portColumns)
	t.username, t.password = findColumn(t.names, userColumns), findColumn(t.names, passwordColumns)
	t.scheme = findColumn(t.names, schemeColumns)
	if socks := findColumn(t.names, socksPortColumns); socks >= 0 && (t.port < 0 || defaultScheme == "socks5") {
		t.port, t.portScheme = socks, "socks5"
	}
	for _, i := range []int{t.host, t.port, t.username, t.password, t.scheme} {
		if i >= 0 {
			t.kinds[i] = ignored
		}
	}
	return t
}

// splitCells returns the cells of a row, or nil if a quoted cell does not end on this line.
func splitCells(line string, separator rune) []string {
	cells := strings.Split(line, string(separator))
	if strings.Contains(line, `"`) {
		r := csv.NewReader(strings.NewReader(line + "\n"))
		r.Comma, r.LazyQuotes, r.TrimLeadingSpace = separator, true, separator != '\t'
		cells, _ = r.Read() // with LazyQuotes, every non-empty line is a record
	}
	for i := range cells {
		if strings.Contains(cells[i], "\n") {
			return nil
		}
		cells[i] = strings.TrimSpace(cells[i])
	}
	return cells
}

// row is the cells of one entry.
type row []string

func (r row) cell(i int) string {
	if i < 0 || i >= len(r) {
		return ""
	}
	return r[i]
}

// parseRow parses one row into an entry. Cells other than the address, scheme and login become the entry's
// attributes, unless they may hold a credential. parseRow calls the `withheld` function with the column of each
// cell that it leaves out for that reason.
func (t *table) parseRow(r row, withheld func(t *table, column int)) (item, error) {
	if r == nil {
		return item{}, errors.New("a quoted cell does not end on this line")
	}
	if len(r) > len(t.names) && strings.Join(r[len(t.names):], "") != "" {
		return item{}, fmt.Errorf("the row has %d columns, but the header has %d", len(r), len(t.names))
	}
	e, err := t.address(r)
	if err != nil {
		return item{}, err
	}
	e.Username, e.Password = cmp.Or(r.cell(t.username), e.Username), cmp.Or(r.cell(t.password), e.Password)
	if t.password < 0 && strings.Contains(e.Username, ":") {
		e.Username, e.Password, _ = strings.Cut(e.Username, ":")
	}
	e.completeFrom(r)
	e.Scheme = cmp.Or(r.cell(t.scheme), e.Scheme, t.portScheme, t.impliedScheme(r))
	loginKnown := e.Password != "" || t.username >= 0 && t.password >= 0
	if !loginKnown {
		t.clearRepeats(r, e)
		if err := t.checkNoLoginIsLost(r, e.Username != ""); err != nil {
			return item{}, err
		}
	}
	e.Attributes, err = t.attributes(r, e.Password, loginKnown, withheld)
	return e, err
}

func (t *table) address(r row) (item, error) {
	if port := r.cell(t.port); port != "" {
		return hostAndPort(r.cell(t.host), port)
	}
	return parseItem(r.cell(t.host))
}

// completeFrom fills in a missing login from a cell that repeats e's address as a connection string, such as
// user:password@host:port.
func (e *item) completeFrom(r row) {
	for _, cell := range r {
		if e.Username != "" || !strings.Contains(cell, ":") {
			continue
		}
		if full, err := parseItem(cell); err == nil && full.Host == e.Host && full.Port == e.Port {
			e.Scheme, e.Username, e.Password = cmp.Or(e.Scheme, full.Scheme), full.Username, full.Password
		}
	}
}

// clearRepeats empties each cell of an unrecognized column that only repeats the address of e, so that the cell is
// not mistaken for a possible login.
func (t *table) clearRepeats(r row, e item) {
	for i, k := range t.kinds {
		if k != unrecognized || !strings.Contains(r.cell(i), ":") {
			continue
		}
		if full, err := parseItem(r[i]); err == nil && full.Host == e.Host && full.Port == e.Port && full.Username+full.Password == "" {
			r[i] = ""
		}
	}
}

// impliedScheme infers a row's scheme without a scheme column. It returns the first cell whose value is a
// protocol. Failing that, it returns a comma-separated list of the protocols that have a column of their own with
// a true value, as in socks5=true.
func (t *table) impliedScheme(r row) string {
	var flagged []string
	for i, name := range t.names {
		switch value := r.cell(i); {
		case t.kinds[i] == ignored:
		case isProtocol(value):
			return value
		case name != "https" && isProtocol(name) && slices.Contains([]string{"true", "yes", "1"}, strings.ToLower(value)):
			// A column named https is excluded, because https=yes only says that the proxy supports CONNECT.
			flagged = append(flagged, name)
		}
	}
	return strings.Join(flagged, ",")
}

// checkNoLoginIsLost is called for a row in which no complete login was found. It returns an error if the
// remaining cells could hold the login, because the proxy would otherwise be imported without it.
func (t *table) checkNoLoginIsLost(r row, hasUser bool) error {
	var suspects []int
	for i, k := range t.kinds {
		if value := r.cell(i); (k == unrecognized || k == confidential) && value != "" && !isProtocol(value) && !isFlag(value) {
			suspects = append(suspects, i)
		}
	}
	if len(suspects) == 0 || len(suspects) == 1 && !hasUser && !strings.Contains(r[suspects[0]], ":") {
		return nil
	}
	return t.unrecognizedError(suspects[0])
}

func (t *table) unrecognizedError(column int) error {
	remedy := "rename it, or name the columns with --format or list.format, such as host,port,user,password,country (- skips one)"
	if t.keys != nil {
		remedy = "rename it to username or password, or set --format or list.format to host,port to ignore unrecognized keys"
	}
	return fmt.Errorf("%s is not recognized and may hold a login; %s", t.label(column), remedy)
}

// label names a column in a message.
func (t *table) label(column int) string {
	if t.keys != nil {
		return "key " + t.keys[column]
	}
	return fmt.Sprint("column ", column+1)
}

func isFlag(value string) bool {
	return slices.Contains([]string{"true", "false", "yes", "no"}, strings.ToLower(value))
}

// attributes returns the row's remaining columns as attributes. Attributes are visible to every API client, so
// they must not contain credentials. A cell of an unrecognized column therefore becomes an attribute only if the
// login is known to be in other columns, or if the value cannot be a credential.
func (t *table) attributes(r row, password string, loginKnown bool, withheld func(*table, int)) (map[string]string, error) {
	attributes := map[string]string{}
	for i, name := range t.names {
		switch value := r.cell(i); {
		case name == "" || value == "" || t.kinds[i] == ignored:
		case t.kinds[i].withholds(value, password, loginKnown):
			withheld(t, i)
		case !utf8.ValidString(value):
			return nil, errors.New("the row is not UTF-8; save the file as UTF-8")
		case len(value) > maxAttributeBytes:
			return nil, fmt.Errorf("%s is longer than %d bytes", t.label(i), maxAttributeBytes)
		default:
			attributes[name] = value
		}
	}
	return attributes, nil
}

// withholds reports whether a value in a column of kind k may be a credential, and so must not become an
// attribute. It checks even columns with harmless headings, because vendors' lists often repeat the login in a
// connection string.
func (k kind) withholds(value, password string, loginKnown bool) bool {
	switch {
	case k == confidential, strings.Contains(value, "://"), strings.ContainsAny(value, ":@") && hasLogin(value):
		return true
	case len(password) > maxCodeBytes && strings.Contains(value, password), password != "" && strings.Contains(value, ":"+password):
		return true
	}
	return k == unrecognized && !loginKnown && len(value) > maxCodeBytes && !isProtocol(value) && !isFlag(value)
}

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
	errMismatch = errors.New("the entry does not match the format: it has more or fewer fields, or other separators")

	formatField = regexp.MustCompile(`[\pL\d_]+|-`)
)

// format is a layout that the user has described, such as "user:password:host:port".
type format struct {
	*table
	// pattern splits a line into the table's columns. It is nil for CSV.
	pattern *regexp.Regexp
}

// CheckFormat returns an error unless text is empty, "auto", or a layout that ParseFormat accepts.
func CheckFormat(text string) error {
	_, err := parseFormat(text, "")
	return err
}

// parseFormat returns nil if the layout is to be detected.
func parseFormat(text, defaultScheme string) (*format, error) {
	if text == "" || text == "auto" {
		return nil, nil
	}
	names := formatField.FindAllString(text, -1)
	isCSV := strings.ContainsAny(text, ",;|\t")
	if isCSV {
		names = strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(",;|\t", r) })
	}
	f := &format{table: newTable(names, defaultScheme)}
	if f.host < 0 {
		return nil, errors.New("the format must be auto, or name the fields in order, such as user:password:host:port or host,port,user,password,country")
	}
	if err := f.classify(); err != nil {
		return nil, err
	}
	if !isCSV {
		f.pattern = f.compile(formatField.Split(text, -1))
	}
	return f, nil
}

// classify marks the fields named "-" as ignored, and unrecognized fields as descriptive, which makes them
// attributes of the proxy.
//
// If the format has a user but no password, classify rejects any field whose name is unrecognized or suggests a
// credential (the kind confidential). Such a field may be the password under a misspelled name.
func (f *format) classify() error {
	for i, name := range f.names {
		switch k := f.kinds[i]; {
		case name == "-":
			f.kinds[i] = ignored
		case f.username >= 0 && f.password < 0 && (k == unrecognized || k == confidential):
			return fmt.Errorf("the format has a user but no password, and field %d may be one; name it password, or skip it with -", i+1)
		case k == unrecognized:
			f.kinds[i] = descriptive
		}
	}
	return nil
}

// compile builds the pattern from the text before, between and after the fields.
func (f *format) compile(separators []string) *regexp.Regexp {
	fields := map[int]string{f.port: `([\d-]+)`, f.password: `(.*)`}
	if f.port >= 0 {
		fields[f.host] = `(\[[^\]]+\]|[^\s:@]+)`
	}
	// An attribute field must not match a separator. Otherwise, on a line with too many fields, it would absorb
	// the extra ones, which may be a user name and password.
	attribute := `([^:`
	for _, r := range strings.Join(separators, "") {
		attribute += strings.Replace(fmt.Sprintf(`\x{%x}`, r), `\x{20}`, `\s`, 1)
	}
	for i, k := range f.kinds {
		if k != ignored { // not an address, scheme, login or "-" field
			fields[i] = attribute + `]*?)`
		}
	}
	var pattern strings.Builder
	for i, separator := range separators {
		pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(separator), " ", `\s+`))
		if i < len(f.names) {
			pattern.WriteString(cmp.Or(fields[i], `(.*?)`))
		}
	}
	return regexp.MustCompile("^" + strings.ToValidUTF8(pattern.String(), "") + "$")
}

func (f *format) parseLine(line string, withheld func(*table, int)) (item, error) {
	line = strings.TrimSpace(line)
	if f.pattern == nil {
		return f.parseRow(f.split(line), withheld)
	}
	var scheme string
	if prefix := schemePrefix.FindStringSubmatch(line); prefix != nil && f.scheme < 0 {
		scheme, line = prefix[1], line[len(prefix[0]):]
	}
	match := f.pattern.FindStringSubmatch(line)
	if match == nil {
		return item{}, errMismatch
	}
	e, err := f.parseRow(match[1:], withheld)
	e.Scheme = cmp.Or(scheme, e.Scheme)
	return e, err
}

// split splits a CSV line into cells. It accepts any common separator, because a spreadsheet's choice depends
// on the locale.
func (f *format) split(line string) row {
	for _, separator := range ",;\t|" {
		if cells := splitCells(line, separator); len(cells) > max(f.host, f.port, 1) || len(cells) == len(f.names) {
			if _, err := f.address(cells); err == nil {
				return cells
			}
		}
	}
	return splitCells(line, ',')
}

// restrict applies the user's format to t, the columns of a JSON object. An unrecognized column becomes an
// attribute if the format names it, and is ignored otherwise. Confidential columns are always ignored.
func (f *format) restrict(t *table) {
	for i, k := range t.kinds {
		if k == unrecognized && slices.Contains(f.names, t.names[i]) {
			t.kinds[i] = descriptive
		} else if k == unrecognized || k == confidential {
			t.kinds[i] = ignored
		}
	}
}

package sops

import (
	"fmt"
	"regexp"
	"strings"
)

// lineFormat is a format with one key=value per line.
type lineFormat int

const (
	dotenv lineFormat = iota
	ini
)

const tripleQuote = `"""`

// The grammars match the first line of a text. They accept only what sops writes, because other programs may read a
// value from any other line. Their groups are: a comment's marker and text, a section, a key and its value.
var grammars = map[lineFormat]*regexp.Regexp{
	dotenv: regexp.MustCompile(`^(?:(#[#; ]*)(.*)|()([^=\n]*)=(.*)|[ \t]*)\n`),
	ini: regexp.MustCompile(`^[ \t]*(?:([#;][#; ]*)(.*)|\[(.+)\] *|` +
		"(`[^`\n]+`|[^\\s#;=:\"`\\[][^=:\n]*?) *= *" + `("""(?:"{0,2}[^"])*"{3,5}|` + "`[^`\n]*`|[^#;`\n]*?)[ \t]*|)\n"),
}

var (
	// openValue matches an INI value that continues on the next line.
	openValue = regexp.MustCompile(`^"""|\\$`)
	// innerLine matches the start of a further line in a decrypted comment that would not be a comment.
	innerLine = regexp.MustCompile(`\n([^#;\n])`)
)

// line is a line of a dotenv or INI file. Its full text is prefix + value. `entry` is true for a key=value line,
// and false for comments, section headers and blank lines.
type line struct {
	prefix, value string
	position
	entry, header bool
}

// lines decrypts a dotenv or INI file line by line, which preserves the layout that sops gave it.
func (d *decoder) lines(data []byte, format lineFormat) ([]byte, error) {
	content, meta, err := format.parse(strings.ReplaceAll(string(data), "\r\n", "\n") + "\n")
	if err != nil {
		return nil, err
	}

	if err := d.begin(meta); err != nil {
		return nil, err
	}

	var out strings.Builder

	// kinds holds the types of the current section's keys. Older versions of sops read only the last value of a
	// repeated key, and newer ones all, so a key may be repeated only with values that are encrypted for it.
	kinds := map[string]string{}

	for _, l := range content {
		if l.header {
			clear(kinds)
		}

		if !l.entry {
			out.WriteString(l.prefix + innerLine.ReplaceAllString(d.comment(l.path, l.value), "\n#$1") + "\n")
			continue
		}

		plain, kind, err := d.value(l.position, format.unquote(l.value))
		previous, repeated := kinds[l.String()]

		switch {
		case err != nil:
			return nil, err
		case kind == typeComment:
			return nil, commentError(l.position)
		case format == ini && repeated && (previous == "" || kind == ""):
			return nil, fmt.Errorf("the key %s occurs twice", l.position)
		case kind != "":
			l.value = format.quote(plain)
		}

		kinds[l.String()] = kind

		out.WriteString(l.prefix + l.value + "\n")
	}

	return []byte(strings.TrimRight(out.String(), "\n") + "\n"), d.verify()
}

// parse splits text, which ends with a line break, into its content and its metadata.
func (f lineFormat) parse(text string) (content []line, meta metadata, _ error) {
	meta = metadata{}

	var section []string
	if f == ini {
		section = []string{"DEFAULT"}
	}

	// above holds the comments since the last entry or header, and earlier holds those above that one.
	var above, earlier string

	for rest := text; rest != ""; {
		m := grammars[f].FindStringSubmatch(rest)
		if m == nil || f == ini && f.unquote(m[5]) == m[5] && openValue.MatchString(m[5]) {
			return nil, nil, fmt.Errorf("line %d is not an entry or a comment as sops writes them", 1+strings.Count(text[:len(text)-len(rest)], "\n"))
		}

		rest = rest[len(m[0]):]
		whole := m[0]
		marker := m[1]
		comment := m[2]
		header := m[3]
		key := m[4]
		value := m[5]
		l := line{prefix: strings.TrimSuffix(whole, "\n"), position: position{path: section}}

		switch {
		case marker != "":
			l.prefix = marker
			l.value = comment
			above = joinLines(above, map[lineFormat]string{dotenv: marker, ini: "#"}[f]+comment)
		case header != "":
			l.header = true
			section = []string{header}
			adoptComments(content, section)

			earlier = above
			above = ""
		case strings.Contains(whole, "="):
			l = line{prefix: whole[:strings.LastIndex(whole[:len(whole)-1], value)], value: value, position: position{[]string{key}, above}, entry: true}

			// In INI, sops places a comment after its key, so that it applies to the next one.
			if f == ini {
				l.position = position{[]string{section[0], strings.Trim(key, "`")}, earlier}
			}

			earlier = above
			above = ""
		}

		switch inMetadata := f == ini && section[0] == "sops"; {
		case l.entry && (inMetadata || f == dotenv && strings.HasPrefix(key, "sops_")):
			meta[strings.TrimPrefix(key, "sops_")] = dotenv.unquote(f.unquote(value))
		case !inMetadata:
			content = append(content, l)
		}
	}

	return content, meta, nil
}

// adoptComments assigns the comments above a section's header to that section.
func adoptComments(above []line, section []string) {
	for i := len(above) - 1; i >= 0 && !above[i].entry && above[i].prefix != ""; i-- {
		above[i].path = section
	}
}

func (f lineFormat) unquote(value string) string {
	if f == dotenv {
		return strings.ReplaceAll(value, `\n`, "\n")
	}

	for _, quote := range []string{tripleQuote, "`", `"`, "'"} {
		if len(value) < 2*len(quote) || !strings.HasPrefix(value, quote) || !strings.HasSuffix(value, quote) {
			continue
		}

		// A value such as "a" "b" is not quoted.
		if inner := value[len(quote) : len(value)-len(quote)]; !strings.Contains(inner, quote) {
			return inner
		}
	}

	return value
}

func (f lineFormat) quote(value string) string {
	switch {
	case f == dotenv:
		return strings.ReplaceAll(value, "\n", `\n`)
	case strings.ContainsAny(value, "\n`"):
		return tripleQuote + value + tripleQuote
	case strings.ContainsAny(value, "#;"):
		return "`" + value + "`"
	case strings.TrimSpace(value) != value:
		return `"` + value + `"`
	}

	return value
}

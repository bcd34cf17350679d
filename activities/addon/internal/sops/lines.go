package sops

import (
	"strings"
)

// lineFormat is a format with one key=value per line.
type lineFormat int

const (
	dotenv lineFormat = iota
	ini
)

const tripleQuote = `"""`

// line is a line of a dotenv or INI file. Its full text is prefix + value. `entry` is true for a key=value line,
// and false for comments, section headers and blank lines.
type line struct {
	prefix, value string
	path          []string
	entry         bool
}

// lines decrypts a dotenv or INI file line by line, which preserves the layout that sops gave it.
func (d *decoder) lines(data []byte, format lineFormat) ([]byte, error) {
	content, meta := format.parse(strings.ReplaceAll(string(data), "\r\n", "\n"))
	if err := d.begin(meta); err != nil {
		return nil, err
	}
	var out strings.Builder
	for _, l := range content {
		if !l.entry {
			out.WriteString(l.prefix + d.comment(l.path, l.value) + "\n")
			continue
		}
		plain, kind, err := d.value(l.path, format.unquote(l.value))
		if err != nil {
			return nil, err
		}
		if kind != "" {
			l.value = format.quote(plain)
		}
		out.WriteString(l.prefix + l.value + "\n")
	}
	return []byte(strings.TrimRight(out.String(), "\n") + "\n"), d.verify()
}

func (f lineFormat) parse(text string) (content []line, meta metadata) {
	meta = metadata{}
	var section []string
	if f == ini {
		section = []string{"DEFAULT"}
	}
	for _, text := range f.logicalLines(text) {
		if name, ok := strings.CutPrefix(text, "["); ok && f == ini {
			section = []string{strings.TrimSuffix(name, "]")}
			adoptComments(content, section)
		}
		l := f.split(text, section)
		switch inMetadata := f == ini && section[0] == "sops"; {
		case l.entry && (inMetadata || f == dotenv && strings.HasPrefix(l.path[0], "sops_")):
			meta[strings.TrimPrefix(l.path[len(section)], "sops_")] = dotenv.unquote(f.unquote(l.value))
		case !inMetadata:
			content = append(content, l)
		}
	}
	return content, meta
}

// adoptComments assigns the comments above a section's header to that section.
func adoptComments(above []line, section []string) {
	for i := len(above) - 1; i >= 0 && !above[i].entry && above[i].prefix != ""; i-- {
		above[i].path = section
	}
}

// logicalLines splits text into lines. In INI, a value in triple quotes may span several.
func (f lineFormat) logicalLines(text string) (lines []string) {
	open := false
	for part := range strings.SplitSeq(text, "\n") {
		if open {
			lines[len(lines)-1] += "\n" + part
			open = !strings.Contains(part, tripleQuote)
			continue
		}
		lines = append(lines, part)
		open = f == ini && strings.Contains(part, "= "+tripleQuote) && strings.Count(part, tripleQuote) == 1
	}
	return lines
}

func (f lineFormat) split(text string, section []string) line {
	key, value, isEntry := strings.Cut(text, "=")
	if !isEntry || strings.HasPrefix(text, "#") || strings.HasPrefix(text, ";") {
		value = strings.TrimLeft(text, "#; ")
		return line{prefix: strings.TrimSuffix(text, value), value: value, path: section}
	}
	if f == ini {
		key, value = strings.TrimSpace(key), strings.TrimLeft(value, " ")
	}
	return line{prefix: strings.TrimSuffix(text, value), value: value, path: append(section[:len(section):len(section)], key), entry: true}
}

func (f lineFormat) unquote(value string) string {
	if f == dotenv {
		return strings.ReplaceAll(value, `\n`, "\n")
	}
	for _, quote := range []string{tripleQuote, "`", `"`} {
		if len(value) >= 2*len(quote) && strings.HasPrefix(value, quote) && strings.HasSuffix(value, quote) {
			return value[len(quote) : len(value)-len(quote)]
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

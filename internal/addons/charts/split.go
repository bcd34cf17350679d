package charts

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/fileutil"
)

// maxCharts limits the number of charts in the index.yaml of a Helm repository. That bounds the size of the
// index's table of contents (see splitIndex), which is cached.
const maxCharts = 20_000

// errFlow means that an index is JSON or flow-style YAML, and so cannot be split by lines.
var errFlow = errors.New("the index is in flow style")

// section is a range of whole lines in an index. `start` and `end` are byte offsets, and `line` is the number of
// the first line.
type section struct {
	start, end int64
	line       int
}

// block is the section of an index that holds one chart: the line with its name, followed by its versions.
type block struct {
	section

	// inline is set when the chart's versions start on the same line as its name, as in a flow-style list.
	inline bool
	// duplicateLine is the line at which the index defines the same chart again, or 0 if it does not.
	duplicateLine int
}

func errorAt(line int, format string, args ...any) error {
	return fetch.Permanent("line %d: %w", line, fmt.Errorf(format, args...))
}

// splitIndex returns the table of contents of an index: each chart's block, by chart name. It returns errFlow
// for JSON or flow-style YAML.
func splitIndex(index io.Reader) (map[string]*block, error) {
	s := newScanner(index)
	if s.has("\xff\xfe") || s.has("\xfe\xff") {
		return nil, errorAt(1, "the index is not in UTF-8")
	}
	c := splitter{topColumn: -1, nameColumn: -1, blocks: map[string]*block{}}
	for {
		m, err := s.next()
		if err != nil {
			return nil, err
		}
		done, err := c.consume(m)
		if done || err != nil {
			return c.blocks, err
		}
	}
}

// splitter splits an index into blocks.
type splitter struct {
	// topColumn and nameColumn are the columns of top-level keys and chart names, or -1 if unknown.
	topColumn, nameColumn int
	// inEntries is true while the scanner is inside the top-level "entries" key.
	inEntries, hasEntries bool
	blocks                map[string]*block
	// open is the block that has not ended yet.
	open *block
}

// consume processes one token from the scanner, and reports whether the index has ended.
func (c *splitter) consume(m mark) (done bool, err error) {
	switch m.kind {
	case documentStart:
		if c.topColumn < 0 {
			return false, nil
		}
		return true, c.end(m)
	case endOfFile, documentEnd:
		return true, c.end(m)
	case collection:
		return true, errFlow
	case dash:
		return false, c.dash(m)
	default:
		return false, c.key(m)
	}
}

func (c *splitter) key(m mark) error {
	if c.topColumn < 0 {
		c.topColumn = m.column
	}
	switch {
	case m.column < c.topColumn:
		return errorAt(m.line, "the key is indented less than the keys before it")
	case m.column == c.topColumn:
		return c.topKey(m)
	case !c.inEntries:
		return nil
	case c.nameColumn < 0:
		c.nameColumn = m.column
	}
	switch {
	case m.column < c.nameColumn:
		return errorAt(m.line, "the key is indented less than the chart names before it")
	case m.column == c.nameColumn:
		return c.chartKey(m)
	}
	return nil
}

func (c *splitter) topKey(m mark) error {
	c.closeBlock(m)
	c.inEntries = keyText(m.text) == "entries"
	if !c.inEntries {
		return nil
	}
	if c.hasEntries {
		return errorAt(m.line, "entries is defined twice")
	}
	c.hasEntries = true
	switch m.value {
	case 0:
		return nil
	case '{':
		return errFlow
	case '&', '*':
		return errorAt(m.line, "entries has an anchor or an alias, which are not supported there")
	}
	return errorAt(m.line, "entries is not a list of charts")
}

func (c *splitter) chartKey(m mark) error {
	c.closeBlock(m)
	name := keyText(m.text)
	known := c.blocks[name]
	switch {
	case name == "<<":
		return errorAt(m.line, "entries has a merge key (<<), which is not supported there")
	case known != nil:
		known.duplicateLine = m.line
		return nil
	case len(c.blocks) == maxCharts:
		return errorAt(m.line, "the index has more than %d charts", maxCharts)
	}
	c.open = &block{section: section{start: m.start, line: m.line}, inline: m.value != 0}
	c.blocks[name] = c.open
	return nil
}

func (c *splitter) dash(m mark) error {
	switch {
	case c.topColumn < 0 || m.column < c.topColumn:
		return errorAt(m.line, "there is a list where a mapping is expected")
	case c.inEntries && (c.nameColumn < 0 || m.column < c.nameColumn):
		return errorAt(m.line, "there is a list where chart names are expected")
	}
	return nil
}

func (c *splitter) closeBlock(m mark) {
	if c.open != nil {
		c.open.end, c.open = m.start, nil
	}
}

func (c *splitter) end(m mark) error {
	c.closeBlock(m)
	if !c.hasEntries {
		return fetch.Permanent("invalid chart repository index: no entries")
	}
	return nil
}

// keyText unquotes a key. It returns "" for a malformed one.
func keyText(text []byte) string {
	if len(text) == 0 || text[0] != '"' && text[0] != '\'' {
		return string(text)
	}
	var name string
	if err := fileutil.ConfigYAML.Read(bytes.TrimSpace(text)).UnmarshalV3(&name); err != nil {
		return ""
	}
	return name
}

// versions returns one section for each version of a block, in the order of the index.
func (b *block) versions(index io.ReaderAt) ([]section, error) {
	s := newScanner(io.NewSectionReader(index, b.start, b.end-b.start))
	s.line = b.line
	var found []section
	for column := -1; ; {
		m, err := s.next()
		if err != nil {
			return nil, err
		}
		begins := m.kind == dash && (column < 0 || m.column <= column)
		if !begins && m.kind != endOfFile {
			continue
		}
		if n := len(found); n > 0 {
			found[n-1].end = b.start + m.start
		}
		if !begins {
			return found, nil
		}
		if column >= 0 && m.column < column {
			return nil, errorAt(m.line, "the version is indented less than the versions before it")
		}
		column = m.column
		found = append(found, section{start: b.start + m.start, line: m.line})
	}
}

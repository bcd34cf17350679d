package cli

import (
	"io"
	"os"
	"slices"
	"unicode/utf8"

	"golang.org/x/term"
)

const (
	// columnGap is the padding between the columns of a Table.
	columnGap = 3
	// minMessage is the width for which a FittedTable omits other columns rather than shorten its last one further.
	minMessage = 40
)

// FittedTable is a Table that omits columns until it fits the terminal. A pipe or a file gets everything.
type FittedTable struct {
	// Width is 0 unless the output is a terminal.
	Width int
	// Dispensable lists the columns that may be omitted, the least useful first.
	Dispensable []string
	// Shorten, if set, shortens a cell of the last column to at most width characters.
	Shorten func(cell string, width int) string

	out io.Writer
	// rows starts with the header. A row with fewer cells is a note.
	rows [][]string
}

// NewFittedTable returns a FittedTable with a header row.
func NewFittedTable(w io.Writer, columns ...string) *FittedTable {
	t := &FittedTable{out: w, rows: [][]string{columns}}

	if file, ok := w.(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil { // #nosec G115 -- a file descriptor
			t.Width = width
		}
	}

	return t
}

// Row adds a row.
func (t *FittedTable) Row(cells ...string) { t.rows = append(t.rows, cells) }

// Flush writes the rows.
func (t *FittedTable) Flush() error {
	columns := len(t.rows[0])

	if t.Width > 0 {
		t.omitColumns()
		t.shortenLast()
	}

	table := NewTable(t.out, t.rows[0]...)
	for _, row := range t.rows[1:] {
		table.Row(row...)
	}

	if len(t.rows[0]) < columns {
		table.Row(`Columns are omitted to fit the terminal; add "| cat" to see all.`)
	}

	return table.Flush()
}

// omitColumns starts with the columns that hold only zeros and blanks.
func (t *FittedTable) omitColumns() {
	for _, onlyEmpty := range []bool{true, false} {
		for _, name := range t.Dispensable {
			i := slices.Index(t.rows[0], name)
			if i < 0 || t.fits() {
				continue
			}

			if !onlyEmpty || t.isEmpty(i) {
				t.omit(i)
			}
		}
	}
}

func (t *FittedTable) fits() bool {
	needed := t.widthOf(len(t.rows[0]) - 1)
	if t.Shorten != nil {
		needed = min(needed, max(minMessage, t.Width*2/5)) // a wide terminal also gives the message more space
	}

	return needed <= t.spaceForLast()
}

func (t *FittedTable) shortenLast() {
	if t.Shorten == nil {
		return
	}

	last := len(t.rows[0]) - 1
	space := max(t.spaceForLast(), len(t.rows[0][last]))

	for _, row := range t.rows {
		if len(row) > last && utf8.RuneCountInString(row[last]) > space {
			row[last] = t.Shorten(row[last], space)
		}
	}
}

// spaceForLast returns the width that the other columns leave to the last one.
func (t *FittedTable) spaceForLast() int {
	space := t.Width
	for i := range len(t.rows[0]) - 1 {
		space -= t.widthOf(i) + columnGap
	}

	return space
}

func (t *FittedTable) widthOf(i int) (widest int) {
	for _, cell := range t.column(i) {
		widest = max(widest, utf8.RuneCountInString(cell))
	}

	return widest
}

func (t *FittedTable) isEmpty(i int) bool {
	return !slices.ContainsFunc(t.column(i)[1:], func(cell string) bool { return cell != "" && cell != "0" })
}

func (t *FittedTable) column(i int) (cells []string) {
	for _, row := range t.rows {
		if len(row) == len(t.rows[0]) {
			cells = append(cells, row[i])
		}
	}

	return cells
}

func (t *FittedTable) omit(i int) {
	columns := len(t.rows[0])

	for r, row := range t.rows {
		if len(row) == columns {
			t.rows[r] = slices.Delete(row, i, i+1)
		}
	}
}

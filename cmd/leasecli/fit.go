package leasecli

import (
	"io"
	"os"
	"slices"
	"unicode/utf8"

	"golang.org/x/term"

	"example.com/fairlead/cmd/cli"
)

// columnGap is the padding of cli.Table.
const columnGap = 3

// dispensable lists the columns that a narrow terminal may lack, the least useful first.
var dispensable = []string{"DATA", "ERRORS", "WAIT", "SINCE", "TUNNELS", "LIMITED", "LATENCY", "FAILED", "COOLDOWN ENDS", "REFUSED", "BANNED"}

// fittedTable is a cli.Table that omits columns until it fits the terminal. A pipe or a file gets all columns.
type fittedTable struct {
	out io.Writer
	// width is 0 unless out is a terminal.
	width int
	// rows starts with the header. A row with fewer cells is a note.
	rows [][]string
}

func newFittedTable(w io.Writer, columns ...string) *fittedTable {
	t := &fittedTable{out: w, rows: [][]string{columns}}
	if file, ok := w.(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil { // #nosec G115 -- a file descriptor
			t.width = width
		}
	}
	return t
}

func (t *fittedTable) Row(cells ...string) { t.rows = append(t.rows, cells) }

func (t *fittedTable) Flush() error {
	// Columns that hold only zeros and blanks are omitted first.
	columns := len(t.rows[0])
	for _, onlyEmpty := range []bool{true, false} {
		for _, name := range dispensable {
			i := slices.Index(t.rows[0], name)
			if i >= 0 && t.width > 0 && t.neededWidth() > t.width && (!onlyEmpty || t.empty(i)) {
				t.omit(i)
			}
		}
	}
	table := cli.NewTable(t.out, t.rows[0]...)
	for _, row := range t.rows[1:] {
		table.Row(row...)
	}
	if len(t.rows[0]) < columns {
		table.Row(`Columns are omitted to fit the terminal; add "| cat" to see all.`)
	}
	return table.Flush()
}

func (t *fittedTable) neededWidth() int {
	total := -columnGap
	for i := range t.rows[0] {
		widest := 0
		for _, cell := range t.column(i) {
			widest = max(widest, utf8.RuneCountInString(cell))
		}
		total += widest + columnGap
	}
	return total
}

func (t *fittedTable) empty(i int) bool {
	return !slices.ContainsFunc(t.column(i)[1:], func(cell string) bool { return cell != "" && cell != "0" })
}

func (t *fittedTable) column(i int) (cells []string) {
	for _, row := range t.rows {
		if len(row) == len(t.rows[0]) {
			cells = append(cells, row[i])
		}
	}
	return cells
}

func (t *fittedTable) omit(i int) {
	columns := len(t.rows[0])
	for r, row := range t.rows {
		if len(row) == columns {
			t.rows[r] = slices.Delete(row, i, i+1)
		}
	}
}

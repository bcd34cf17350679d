package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/pflag"

	"example.com/fairlead/internal/pkg/text"
)

// Output is an output format.
type Output string

// Output formats that most commands support.
const (
	Text Output = "text"
	JSON Output = "json"
)

// AddFlag registers the --output flag with the given formats. The default is the current value of o.
func (o *Output) AddFlag(f *pflag.FlagSet, allowed ...Output) {
	f.StringVarP((*string)(o), "output", "o", string(*o), "output `format`: "+joinFormats(allowed))
}

// Check returns an error unless o is one of the given formats.
func (o Output) Check(allowed ...Output) error {
	if !slices.Contains(allowed, o) {
		return fmt.Errorf("invalid --output %q; use one of %s", string(o), joinFormats(allowed))
	}
	return nil
}

func joinFormats(outputs []Output) string {
	all := make([]string, len(outputs))
	for i, o := range outputs {
		all[i] = string(o)
	}
	return strings.Join(all, ", ")
}

// PrintJSON writes v as indented JSON, without HTML escaping.
func PrintJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// Table writes aligned columns of text.
type Table struct{ lines *tabwriter.Writer }

// NewTable returns a Table with a header row.
func NewTable(w io.Writer, columns ...string) Table {
	t := Table{tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)}
	t.Row(columns...)
	return t
}

// Row adds a row, showing empty cells as "-". A cell may be untrusted; see text.Line. Write errors are returned by Flush.
func (t Table) Row(cells ...string) {
	for i, c := range cells {
		cells[i] = cmp.Or(text.Line(c), "-")
	}
	_, _ = fmt.Fprintln(t.lines, strings.Join(cells, "\t"))
}

// Flush writes the rows.
func (t Table) Flush() error { return t.lines.Flush() }

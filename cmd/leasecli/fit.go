package leasecli

import (
	"io"

	"example.com/fairlead/cmd/cli"
)

// newFittedTable returns a table of traffic counts, which omits the least useful columns first in a narrow terminal.
func newFittedTable(w io.Writer, columns ...string) *cli.FittedTable {
	t := cli.NewFittedTable(w, columns...)
	t.Dispensable = []string{"DATA", "ERRORS", "WAIT", "SINCE", "TUNNELS", "LIMITED", "LATENCY", "FAILED", "COOLDOWN ENDS", "REFUSED", "BANNED"}

	return t
}

package usage

import (
	"encoding/csv"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// This file, with table_*.go, formats a usage report for the command line and the console.

// TableNote says what the totals cover.
const TableNote = "Days are in UTC. Gateway traffic and health probes are counted; direct leases are not."

// RowKey returns the day, pool, client or site of a row.
func RowKey(r client.UsageRow, name string) string {
	return map[string]string{"day": r.Day, "pool": r.Pool, "client": r.Client, "site": r.Site}[name]
}

// RowLabel is RowKey for people.
func RowLabel(r client.UsageRow, name string) string {
	if name == "pool" && strings.HasSuffix(r.Pool, "/") {
		return r.Pool + "(no pool)"
	}
	return RowKey(r, name)
}

// Headings names the cells that RowCounts and RowCosts return.
func Headings(u client.Usage) []string {
	headings := []string{"Requests", "Tunnels", "Data"}
	if compares(u) {
		headings = append(headings, "Compared", "Change")
	}
	if hasInstances(u) {
		headings = append(headings, "Instance hours")
	}
	if u.Cost != nil {
		headings = append(headings, "Cost", "Per 1,000 successes")
	}
	return headings
}

// RowCounts formats a row of u for people.
func RowCounts(u client.Usage, r client.UsageRow) []string {
	cells := []string{number(r.Requests), number(r.Tunnels), text.Bytes(r.Bytes())}
	if compares(u) {
		cells = append(cells, text.Bytes(r.Compared.Bytes()), change(r.Compared.Bytes(), r.Bytes()))
	}
	if hasInstances(u) {
		cell := hours(r.InstanceSeconds, 2)
		if compares(u) {
			cell += " (was " + hours(r.Compared.InstanceSeconds, 2) + ")"
		}
		cells = append(cells, cell)
	}
	return cells
}

// FormatShare formats how much of a limit is used.
func FormatShare(l client.ByteLimit) string {
	return text.Percent(float64(l.Used)/float64(l.Limit), l.Limit > 0)
}

// WriteCSV writes a header and the rows of u with exact counts. There is no row for the total, so that a column
// can be summed.
func WriteCSV(w io.Writer, u client.Usage) error {
	columns := []string{"requests", "tunnels", "bytes_sent", "bytes_received", "bytes", "instance_hours"}
	header := append(append([]string{}, u.By...), columns...)
	if compares(u) {
		for _, column := range columns {
			header = append(header, "compared_"+column)
		}
	}
	records := [][]string{header}
	for _, r := range u.Rows {
		var record []string
		for _, name := range u.By {
			record = append(record, asText(RowKey(r, name)))
		}
		record = append(record, exact(r.UsageCounts)...)
		if compares(u) {
			record = append(record, exact(r.Compared)...)
		}
		records = append(records, record)
	}
	appendCostColumns(records, u)
	return csv.NewWriter(w).WriteAll(records)
}

// asText keeps a spreadsheet from evaluating a cell as a formula. A spreadsheet that splits lines at semicolons would
// also start a cell after each of those.
func asText(cell string) string {
	parts := strings.Split(cell, ";")
	for i, part := range parts {
		if strings.IndexAny(strings.TrimLeft(part, ` "`), "=+-@\t\r") == 0 {
			parts[i] = "'" + part
		}
	}
	return strings.Join(parts, ";")
}

func exact(c client.UsageCounts) []string {
	return []string{number(c.Requests), number(c.Tunnels), number(c.BytesSent), number(c.BytesReceived), number(c.Bytes()), hours(c.InstanceSeconds, 4)}
}

func change(before, after int64) string {
	switch before {
	case after:
		return "0%"
	case 0:
		return "new"
	}
	percent := math.Round(100 * float64(after-before) / float64(before))
	if percent == 0 {
		return "0%"
	}
	return fmt.Sprintf("%+.0f%%", percent)
}

func compares(u client.Usage) bool { return u.Compared != client.UsagePeriod{} }

func hasInstances(u client.Usage) bool {
	return u.Total.InstanceSeconds+u.Total.Compared.InstanceSeconds > 0
}

func number(n int64) string { return strconv.FormatInt(n, 10) }

func hours(seconds int64, decimals int) string {
	return strconv.FormatFloat(float64(seconds)/3600, 'f', decimals, 64)
}

package usage

import (
	"math/big"
	"slices"
	"strings"

	"example.com/fairlead/api/client"
)

// RowCosts is CostLines with one line for each cell.
func RowCosts(u client.Usage, i int) (cells []string) {
	for _, lines := range CostLines(u, i) {
		cells = append(cells, strings.Join(lines, ", "))
	}
	return cells
}

// CostLines formats the cost of u.Rows[i], or of the total if i is negative. A cell has a line for each currency.
// There are no cells without prices.
func CostLines(u client.Usage, i int) [][]string {
	if u.Cost == nil {
		return nil
	}
	costs := u.Cost.Total
	if i >= 0 {
		costs = u.Cost.Rows[i]
	}
	var amounts, perThousand []string
	for _, c := range costs {
		amounts = append(amounts, FormatMoney(c.Amount, c.Currency))
		switch {
		case c.PerThousand != "" && c.OutcomeHidden:
			perThousand = append(perThousand, "at most "+FormatMoney(c.PerThousand, c.Currency))
		case c.PerThousand != "":
			perThousand = append(perThousand, FormatMoney(c.PerThousand, c.Currency))
		case c.OutcomeHidden:
			perThousand = append(perThousand, "unknown")
		}
	}
	return [][]string{amounts, slices.Compact(perThousand)}
}

// CostNotes explains the costs of u.
func CostNotes(u client.Usage) (notes []string) {
	if u.Cost == nil {
		return []string{"To see costs, give a pool a price: fairlead pool set NAME --price-per-gb 3.50 --currency USD"}
	}
	notes = []string{"A pool's instance hours and monthly fee are shared among its traffic by bytes."}
	if slices.ContainsFunc(u.Cost.Total, func(c client.Cost) bool { return c.OutcomeHidden }) {
		note := `"At most" and "unknown": version 0.4.0 stored no outcomes.`
		if u.Total.Tunnels > 0 {
			note = `"At most" and "unknown": opaque tunnels hide which requests succeeded. The gateway option intercept reveals them.`
		}
		notes = append(notes, note)
	}
	if len(u.Cost.Unpriced) > 0 {
		pools := make([]string, len(u.Cost.Unpriced))
		for i, pool := range u.Cost.Unpriced {
			pools[i] = RowLabel(client.UsageRow{Pool: pool}, "pool")
		}
		notes = append(notes, "Without a price, and so not included: "+strings.Join(pools, ", ")+".")
	}
	return notes
}

// FormatMoney formats a decimal amount. A small one gets more than two places, because a page costs less than a cent.
func FormatMoney(amount, currency string) string {
	value, ok := new(big.Rat).SetString(amount)
	if ok && (value.Sign() == 0 || value.Cmp(big.NewRat(1, 1)) >= 0) {
		amount = value.FloatString(2)
	} else if ok && value.Cmp(big.NewRat(1, 1000)) >= 0 {
		amount = value.FloatString(4)
	}
	return amount + " " + currency
}

// appendCostColumns adds columns to the header and the records of an export. Each currency has its own, so that a
// column can be summed.
func appendCostColumns(records [][]string, u client.Usage) {
	if u.Cost == nil {
		return
	}
	records[0] = append(records[0], "succeeded")
	for i, r := range u.Rows {
		records[i+1] = append(records[i+1], number(r.Succeeded))
	}
	for _, total := range u.Cost.Total {
		records[0] = append(records[0], "cost_"+total.Currency)
		for i, costs := range u.Cost.Rows {
			amount := ""
			if at := slices.IndexFunc(costs, func(c client.Cost) bool { return c.Currency == total.Currency }); at >= 0 {
				amount = costs[at].Amount
			}
			records[i+1] = append(records[i+1], amount)
		}
	}
}

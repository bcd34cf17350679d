package console

import (
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/usage"
)

// usagePage is the data of the usage page.
type usagePage struct {
	client.Usage
	Pager pager
	ByDay *dayCharts
	// CSV is the link that exports all rows.
	CSV     string
	request *request
}

// usageCell is a day, pool, client or site. Link narrows the page to it. IsClient adds a link to the client's page.
type usageCell struct {
	Text, Link string
	IsClient   bool
}

// usageGrouping is a checkbox of the form.
type usageGrouping struct {
	Name    string
	Checked bool
}

// usagePeriod is a link of the period picker.
type usagePeriod struct {
	Text, Link string
	Current    bool
}

func (p usagePage) Note() string                         { return usage.TableNote }
func (p usagePage) Headings() []string                   { return usage.Headings(p.Usage) }
func (p usagePage) Counts(r client.UsageRow) []string    { return usage.RowCounts(p.Usage, r) }
func (p usagePage) Share(l client.ByteLimit) string      { return usage.FormatShare(l) }
func (p usagePage) Costs(row int) [][]string             { return usage.CostLines(p.Usage, row) }
func (p usagePage) CostNotes() []string                  { return usage.CostNotes(p.Usage) }
func (p usagePage) Money(amount, currency string) string { return usage.FormatMoney(amount, currency) }
func (p usagePage) Heading(grouping string) string {
	return strings.ToUpper(grouping[:1]) + grouping[1:]
}

func (p usagePage) Keys(r client.UsageRow) (cells []usageCell) {
	for _, name := range p.By {
		parameter := name
		if name == "day" {
			parameter = "period"
		}
		cells = append(cells, usageCell{usage.RowLabel(r, name), p.request.link(parameter, usage.RowKey(r, name)), name == "client"})
	}
	return cells
}

func (p usagePage) Periods() (all []usagePeriod) {
	for _, choice := range [][2]string{
		{"today", "Today"}, {"yesterday", "Yesterday"}, {"7d", "7 days"}, {"month", "This month"}, {"last-month", "Last month"}, {"all", "90 days"},
	} {
		all = append(all, usagePeriod{choice[1], p.request.link("period", choice[0]), p.request.Form.Get("period") == choice[0]})
	}
	return all
}

func (p usagePage) Groupings() (all []usageGrouping) {
	checked := p.By
	if checked == nil { // the query was refused
		checked = p.request.Form["by"]
	}
	for _, name := range []string{"day", "pool", "client", "site"} {
		all = append(all, usageGrouping{name, slices.Contains(checked, name)})
	}
	return all
}

func usageReport(r *request) error {
	// A comparison without a period remains one of today.
	if r.Form.Get("period")+r.Form.Get("compare") == "" {
		r.Form.Set("period", "month")
	}
	data := usagePage{CSV: "/usage/csv?" + r.usageQuery().Encode(), request: r}
	var err error
	data.Pager, err = r.paged(r.usageQuery(), func(query string) (int, error) {
		data.Usage = client.Usage{}
		err := r.get("/v1/usage"+query, &data.Usage)
		return data.Matches, err
	})
	if err == nil {
		data.ByDay, err = r.usageByDay()
	}
	// The form is shown with an error too, so that a mistyped period can be corrected.
	return r.show("usage", "Usage", data, err)
}

func (r *request) usageByDay() (*dayCharts, error) {
	query := r.usageQuery()
	query.Set("by", "day")
	query.Del("compare")
	var u client.Usage
	if err := r.get("/v1/usage?"+query.Encode(), &u); err != nil {
		return nil, err
	}
	// A site's or client's share of the fixed costs depends on the period, so its days would not add up to the table.
	return chartsByDay(u, time.Now(), query.Get("site")+query.Get("client") == ""), nil
}

func usageCSV(r *request) error {
	query := r.usageQuery()
	query.Set("limit", strconv.Itoa(math.MaxInt32))
	var u client.Usage
	if err := r.get("/v1/usage?"+query.Encode(), &u); err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	r.w.Header().Set("Content-Disposition", `attachment; filename="usage-`+u.Period.String()+`.csv"`)
	_ = usage.WriteCSV(r.w, u) // the browser may have disconnected
	return nil
}

func (r *request) usageQuery() url.Values {
	query := url.Values{"by": {strings.Join(r.Form["by"], ",")}}
	for _, name := range []string{"period", "compare", "pool", "client", "site"} {
		query.Set(name, strings.TrimSpace(r.Form.Get(name)))
	}
	return query
}

package console

import (
	"strconv"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/usage"
)

// maxChartDays is the number of days that the API stores.
const maxChartDays = 91

// dayCharts holds the charts of the usage page, which have one bar for each of Days.
type dayCharts struct {
	Days   []time.Time
	Charts []chart
}

// Ticks label both ends of the time axis.
func (d *dayCharts) Ticks() []string {
	return []string{d.Days[0].Format("Jan 2"), d.Days[len(d.Days)-1].Format("Jan 2")}
}

// chartsByDay draws usage that is grouped by day. It returns nil for a single day, or without usage.
func chartsByDay(u client.Usage, now time.Time, withCost bool) *dayCharts {
	d := &dayCharts{}
	for back := maxChartDays - 1; back >= 0; back-- {
		day := now.UTC().AddDate(0, 0, -back)
		if date := day.Format(time.DateOnly); u.Period.From <= date && date <= u.Period.To {
			d.Days = append(d.Days, day)
		}
	}
	if len(d.Days) < 2 || len(u.Rows) == 0 {
		return nil
	}
	d.add("All bytes, with headers and TLS", "busy", u, func(v float64) string { return text.Bytes(int64(v)) }, func(i int) float64 { return float64(u.Rows[i].Bytes()) })
	d.add("Requests and tunnels", "good", u, func(v float64) string { return number(int64(v)) }, func(i int) float64 { return float64(u.Rows[i].Requests + u.Rows[i].Tunnels) })
	if u.Cost == nil || !withCost {
		return d
	}
	for _, total := range u.Cost.Total {
		format := func(v float64) string { return usage.FormatMoney(strconv.FormatFloat(v, 'f', 6, 64), total.Currency) }
		d.add("Cost", "warn", u, format, func(i int) float64 { return amountIn(u.Cost.Rows[i], total.Currency) })
		// The sum of the rounded days may differ from the exact total.
		d.Charts[len(d.Charts)-1].Figure = usage.FormatMoney(total.Amount, total.Currency)
	}
	return d
}

// add draws a chart of the value of each row of u.
func (d *dayCharts) add(title, tone string, u client.Usage, format func(float64) string, value func(row int) float64) {
	byDay := map[string]float64{}
	for i, r := range u.Rows {
		byDay[r.Day] = value(i)
	}
	at := func(column int) (float64, bool) { return byDay[d.Days[column].Format(time.DateOnly)], true }
	c := chart{Title: title, Width: len(d.Days) * columnWidth}
	var top, total float64
	for i, day := range d.Days {
		v, _ := at(i)
		top, total = max(top, roundUp(v)), total+v
		c.Tips = append(c.Tips, tip{i * columnWidth, day.Format("Jan 2: ") + format(v)})
	}
	c.Figure = format(total)
	if top > 0 {
		c.Top = format(top)
		c.Layers = []layer{{Tone: tone, Path: layer{}.draw(at, chartHeight/top, make([]float64, len(d.Days)))}}
	}
	d.Charts = append(d.Charts, c)
}

func amountIn(costs []client.Cost, currency string) (amount float64) {
	for _, c := range costs {
		if c.Currency == currency {
			amount, _ = strconv.ParseFloat(c.Amount, 64) // the API sends only decimals
		}
	}
	return amount
}

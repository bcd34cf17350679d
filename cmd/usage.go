package cmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/usage"
)

const (
	outputCSV cli.Output = "csv"
	// defaultUsageRows applies only to the table. An export is complete unless --limit is set.
	defaultUsageRows = 50
)

func usageCommand() *cobra.Command {
	var q client.UsageQuery
	c := &cli.Connection{RetryTimeout: cli.DefaultRetryTimeout}
	output := cli.Text
	formats := []cli.Output{cli.Text, cli.JSON, outputCSV}
	cmd := &cobra.Command{
		Use:   "usage",
		Short: "Show stored daily totals of requests, bytes, instance hours and cost, and byte limits",
		Long: `Totals are stored for 90 days, by pool, client and site. Bytes include headers and handshakes.
A pool with spec.price also shows its cost, and a forecast for the month.
` + usage.TableNote + `

A period is today, yesterday, month, last-month, all, a number of days such as 7d,
a month such as 2026-03, a date, or a range such as 2026-03-01..2026-03-15.`,
		Example: `  fairlead usage --compare yesterday
  fairlead usage --pool vendor --period 7d --by day
  fairlead usage --site shop.example --period month --by pool
  fairlead usage --period last-month --by pool,client -o csv`,
		Args: cobra.NoArgs,
		RunE: c.Runs(func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
			if err := output.Check(formats...); err != nil {
				return err
			}
			if output == cli.Text && !cmd.Flags().Changed("limit") {
				q.Limit = defaultUsageRows
			}
			u, err := api.Usage(ctx, q)
			if err != nil {
				return err
			}
			if u.Warning != "" {
				cmd.PrintErrln("fairlead: warning:", u.Warning)
			}
			if u.Matches == 0 && q.Pool+q.Client+q.Site != "" {
				cmd.PrintErrln("fairlead: warning: nothing matches the filters in this period; `fairlead usage --period all` lists the names")
			}
			switch output {
			case cli.JSON:
				return cli.PrintJSON(cmd.OutOrStdout(), u)
			case outputCSV:
				return usage.WriteCSV(cmd.OutOrStdout(), u)
			}
			return printUsage(cmd.OutOrStdout(), u)
		}),
	}
	f := cmd.Flags()
	c.AddFlags(f)
	output.AddFlag(f, formats...)
	f.StringVar(&q.Period, "period", "today", "`period` to show")
	f.StringVar(&q.Compare, "compare", "", "`period` to compare with, or previous for the one before --period")
	f.StringVar(&q.Pool, "pool", "", "show only this pool, as `[namespace/]name`")
	f.StringVar(&q.Client, "client", "", "show only the token with this `name`")
	f.StringVar(&q.Site, "site", "", "show only this `host`")
	f.StringSliceVar(&q.By, "by", []string{"pool", "client", "site"}, "`columns` to group by: day, pool, client, site")
	f.IntVar(&q.Limit, "limit", 0, "maximum `number` of rows, or 0 for all (default: 50 for text, otherwise all)")
	return cmd
}

func printUsage(w io.Writer, u client.Usage) error {
	headings := slices.Concat(u.By, usage.Headings(u))
	for i := range headings {
		headings[i] = strings.ToUpper(headings[i])
	}
	t := cli.NewTable(w, headings...)
	for i, r := range u.Rows {
		var keys []string
		for _, name := range u.By {
			keys = append(keys, usage.RowLabel(r, name))
		}
		t.Row(slices.Concat(keys, usage.RowCounts(u, r), usage.RowCosts(u, i))...)
	}
	t.Row(slices.Concat([]string{"total"}, make([]string, len(u.By)-1), usage.RowCounts(u, u.Total), usage.RowCosts(u, -1))...)
	t.Row()
	if hidden := u.Matches - len(u.Rows); hidden > 0 {
		t.Row(fmt.Sprintf("The total includes %d more rows; raise --limit or add a filter.", hidden))
	}
	period := u.Period.String()
	if u.Compared.From != "" {
		period += ", compared with " + u.Compared.String()
	}
	t.Row("Usage of " + period + ". " + usage.TableNote)
	addCosts(t, u)
	if len(u.Limits) > 0 {
		t.Row()
		t.Row("LIMIT OF", "PERIOD", "USED", "LIMIT", "SHARE", "RESETS")
	}
	for _, l := range u.Limits {
		owner := "pool " + l.Pool
		if l.Pool == "" {
			owner = "token " + l.Client
		}
		t.Row(owner, l.Period, text.Bytes(l.Used), text.Bytes(l.Limit), usage.FormatShare(l), l.ResetsAt.Format("2006-01-02 15:04Z"))
	}
	return t.Flush()
}

func addCosts(t cli.Table, u client.Usage) {
	for _, note := range usage.CostNotes(u) {
		t.Row(note)
	}
	if u.Cost == nil || len(u.Cost.Month) == 0 {
		return
	}
	t.Row()
	t.Row("THIS MONTH", "SO FAR", "FORECAST", "AT THE RATE SINCE")
	for _, f := range u.Cost.Month {
		since := ""
		if !f.RateSince.IsZero() {
			since = f.RateSince.Format("2006-01-02 15:04Z")
		}
		t.Row(cmp.Or(f.Pool, "total"), usage.FormatMoney(f.SoFar, f.Currency), usage.FormatMoney(f.Forecast, f.Currency), since)
	}
}

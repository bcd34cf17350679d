package leasecli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/text"
)

const countingRules = `A request counts once for each proxy that a gateway tried, and so does each lease report.
HTTPS without interception counts as one tunnel per connection: its requests and bans are
not visible. REFUSED counts the gateway's own errors, and WAIT is the mean wait for a lease,
which comes before LATENCY. The API holds the counts in memory, so a restart or a new leader
clears them; "fairlead usage" shows stored totals.`

var countColumns = []string{"REQUESTS", "SUCCESS", "BANNED", "LIMITED", "ERRORS", "FAILED", "TUNNELS", "DATA", "LATENCY", "WAIT", "REFUSED"}

// TrafficCommand returns `fairlead traffic`.
func TrafficCommand() *cobra.Command {
	var q client.TrafficQuery
	var before string
	cmd := statisticsCommand(&q.Window, func(ctx context.Context, api *client.Client, w io.Writer, output cli.Output, _ []string) error {
		var err error
		q.Before, err = parseBefore(before, time.Now())
		if err = cmp.Or(err, checkFilters(q)); err != nil {
			return err
		}
		if err := qualify(ctx, api, &q); err != nil {
			return err
		}
		traffic, err := api.Traffic(ctx, q)
		if err != nil {
			return err
		}
		if output == cli.JSON {
			return cli.PrintJSON(w, traffic)
		}
		t := newFittedTable(w, append([]string{"TIME"}, countColumns...)...)
		for i, point := range traffic.Points {
			if point != (client.TrafficCounts{}) {
				t.Row(countRow(point, clockTime(traffic.From.Add(time.Duration(i*traffic.StepSeconds)*time.Second)))...)
			}
		}
		t.Row(countRow(traffic.Total, "total")...)

		return errors.Join(flushWithPeriod(t, traffic.TrafficPeriod), printRuns(w, traffic.Runs),
			printFailures(w, traffic.Failures), printRefusals(w, traffic.Refusals), printClient(w, q.Client, traffic.Client))
	})
	cmd.Use, cmd.Short, cmd.Args = "traffic", "Show requests, bans, refusals, latency and the latest failed requests of the last hour or day", cobra.NoArgs
	cmd.Example = `  fairlead traffic
  fairlead traffic --window day --pool vendor
  fairlead traffic --client news-crawler
  fairlead traffic --site shop.example --before 03:15`
	cmd.Flags().StringVar(&q.Pool, "pool", "", "show only this pool, as `[namespace/]name`")
	cmd.Flags().StringVar(&q.Proxy, "proxy", "", "show only this proxy, as `[namespace/]name`")
	cmd.Flags().StringVar(&q.Site, "site", "", "show only this `host`")
	cmd.Flags().StringVar(&q.Client, "client", "", "show only the token with this `name`, and whether it is revoked")
	cmd.Flags().StringVar(&before, "before", "", "list the last day's failed requests before this `time`, such as 03:15 (UTC)")
	return cmd
}

// SitesCommand returns `fairlead sites`.
func SitesCommand() *cobra.Command {
	var q client.SiteQuery
	var cmd *cobra.Command
	cmd = statisticsCommand(&q.Window, func(ctx context.Context, api *client.Client, w io.Writer, output cli.Output, args []string) error {
		if len(args) == 0 {
			return showSites(ctx, api, w, output, q)
		}
		return showSite(ctx, api, cmd, output, args[0], q)
	})
	cmd.Use, cmd.Short, cmd.Args = "sites [HOST]", "List the crawled sites, or show the failing proxies and banned addresses of one", cli.Needs(1)
	cmd.SuggestionsMinimumDistance = 2
	cmd.Example = `  fairlead sites
  fairlead sites shop.example --window day`
	cmd.Flags().StringVar(&q.Search, "search", "", "`text` that the host, or the proxy's name or exit address, must contain")
	cmd.Flags().IntVar(&q.Limit, "limit", 100, "maximum `number` of rows")
	return cmd
}

func statisticsCommand(window *client.Window, run func(context.Context, *client.Client, io.Writer, cli.Output, []string) error) *cobra.Command {
	c := &cli.Connection{RetryTimeout: 2 * time.Second}
	output := cli.Text
	cmd := &cobra.Command{Long: countingRules, RunE: c.Runs(func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		if err := output.Check(cli.Text, cli.JSON); err != nil {
			return err
		}
		return run(ctx, api, cmd.OutOrStdout(), output, args)
	})}
	c.AddFlags(cmd.Flags())
	output.AddFlag(cmd.Flags(), cli.Text, cli.JSON)
	cmd.Flags().StringVar((*string)(window), "window", string(client.LastHour), "`period` to show: hour or day")
	return cmd
}

// qualify adds the namespace to the pool or proxy of q.
func qualify(ctx context.Context, api *client.Client, q *client.TrafficQuery) error {
	name, resolve := &q.Proxy, resolveName
	if q.Pool != "" {
		name, resolve = &q.Pool, cli.ResolvePool
	}
	if *name == "" {
		return nil
	}
	namespace, short, err := resolve(ctx, api, *name)
	*name = namespace + "/" + short
	return err
}

func showSites(ctx context.Context, api *client.Client, w io.Writer, output cli.Output, q client.SiteQuery) error {
	list, err := api.Sites(ctx, q)
	if err != nil {
		return err
	}
	if output == cli.JSON {
		return cli.PrintJSON(w, list)
	}
	t := newFittedTable(w, append([]string{"SITE", "FAILING PROXIES", "SINCE"}, countColumns...)...)
	for _, s := range list.Sites {
		t.Row(countRow(s.TrafficCounts, s.Host, strconv.Itoa(s.FailingProxies), clockTime(s.FailingSince))...)
	}
	addRemainder(t, list.Other, list.Matches-len(list.Sites), "", "")
	if slices.ContainsFunc(list.Sites, func(s client.Site) bool { return s.Refused > 0 }) {
		t.Row()
		t.Row(`"fairlead sites HOST" shows why requests were refused.`)
	}
	return flushWithPeriod(t, list.TrafficPeriod)
}

func showSite(ctx context.Context, api *client.Client, cmd *cobra.Command, output cli.Output, host string, q client.SiteQuery) error {
	site, err := api.Site(ctx, host, q)
	if err != nil {
		return err
	}
	idle := site.Matches == 0 && site.FailingProxies == 0 && site.TrafficCounts == (client.TrafficCounts{})
	if similar := cmd.SuggestionsFor(host); len(similar) > 0 && idle && site.Entry == nil && len(site.Bans) == 0 && !strings.Contains(host, ".") {
		return fmt.Errorf("%q is neither a command nor a site with traffic; did you mean %s?", host, strings.Join(similar, " or "))
	}
	w := cmd.OutOrStdout()
	if output == cli.JSON {
		return cli.PrintJSON(w, site)
	}

	if site.Advice != nil {
		if _, err := fmt.Fprintf(w, "%s\n\n", site.Advice); err != nil {
			return err
		}
	}

	for _, note := range site.Notes() {
		if _, err := fmt.Fprintln(w, note); err != nil {
			return err
		}
	}
	if idle {
		_, err := fmt.Fprintf(w, "No traffic is recorded for %s in the last %s. Requests appear after a few seconds. In a crawl of many hosts, only the busiest are tracked.\n", site.Host, site.Window)
		return errors.Join(err, printBans(w, &site), printMoves(w, site.Moves))
	}
	t := newFittedTable(w, append([]string{"PROXY", "EXIT IP", "FAILURE", "SINCE", "COOLDOWN ENDS"}, countColumns...)...)
	for _, p := range site.Proxies {
		failure := p.DescribeFailure()
		ends := ""

		if c := p.Cooldown; c != nil {
			ends = strings.TrimSuffix(fromNow(time.Until(c.Until))+", set by "+c.SetBy, ", set by ")
		}
		if p.Unavailable != "" {
			failure = strings.TrimSuffix(p.Unavailable+", "+failure, ", ")
		}
		t.Row(countRow(p.TrafficCounts, p.Proxy, p.ExitIP, failure, clockTime(p.FailingSince), ends)...)
	}
	t.Row(countRow(site.TrafficCounts, "total", "", "", "", "")...)
	addRemainder(t, site.Other, site.Matches-len(site.Proxies), "", "", "", "")

	return errors.Join(flushWithPeriod(t, site.TrafficPeriod), printRuns(w, site.Runs), printBans(w, &site), printMoves(w, site.Moves),
		printFailures(w, site.Failures), printRefusals(w, site.Refusals))
}

func printRuns(w io.Writer, runs []client.Run) error {
	if len(runs) == 0 {
		return nil
	}

	_, err := fmt.Fprintln(w)

	t := newFittedTable(w, append([]string{"RUN", "CLIENT", "LATEST"}, countColumns...)...)
	for _, r := range runs {
		t.Row(countRow(r.TrafficCounts, r.Name, r.Client, clockTime(r.Last))...)
	}

	return errors.Join(err, t.Flush())
}

// addRemainder adds a row for the traffic that no listed row accounts for, and a note on the number of hidden
// rows. blanks fills the columns between the name and the counts.
func addRemainder(t *cli.FittedTable, other client.TrafficCounts, hidden int, blanks ...string) {
	if other != (client.TrafficCounts{}) {
		t.Row(countRow(other, append([]string{"(other)"}, blanks...)...)...)
	}
	if hidden > 0 {
		t.Row()
		t.Row(fmt.Sprintf("%d more rows; raise --limit or set --search.", hidden))
	}
}

func countRow(c client.TrafficCounts, first ...string) []string {
	n := func(v int64) string { return strconv.FormatInt(v, 10) }
	requests, tunnels := n(c.Requests), n(c.Tunnels)
	if c.Reported > 0 {
		requests += " (" + n(c.Reported) + " reported)"
	}
	if c.TunnelsFailed > 0 {
		tunnels += " (+" + n(c.TunnelsFailed) + " failed)"
	}
	return slices.Concat(first, []string{
		requests, text.Percent(c.SuccessRate()), n(c.Banned), n(c.RateLimited), n(c.HTTPErrors), n(c.Failed),
		tunnels, text.Bytes(c.BytesSent + c.BytesReceived), text.Millis(c.LatencyMillis), text.Millis(c.WaitMillis), n(c.Refused),
	})
}

func flushWithPeriod(t *cli.FittedTable, p client.TrafficPeriod) error {
	since := clockTime(p.From)
	if p.CountingSince.After(p.From) {
		since = clockTime(p.CountingSince) + ", when the API began to count"
	}
	t.Row()
	t.Row("Traffic since " + since + ". Requests inside tunnels are not visible.")
	return t.Flush()
}

func clockTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

package leasecli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// StatusCommand returns `fairlead status`.
func StatusCommand() *cobra.Command {
	c := &cli.Connection{RetryTimeout: 2 * time.Second}
	output := cli.Text
	var coolingDown, check, strict bool
	var site string
	cmd := &cobra.Command{
		Use:   "status [[NAMESPACE/]NAME | ADDRESS]",
		Short: "Show the proxies, the components and what needs attention, or one proxy",
		Long: `Shows the proxies as the HTTP API sees them. Unlike kubectl, it reflects the latest probe
results even while Temporal is unavailable. A crawler token sees only its own leases.

Without arguments, it also shows whether Temporal, the workers, the starter, the prober, the
gateways and the lease store work, the commit that each GitSync last synced, each followed
cluster, and a freeze. It ends with everything that needs a person:
since when, the next automatic attempt, and the remedy.`,
		Example: `  fairlead status
  fairlead status --cooling-down-for shop.example
  fairlead status demo
  fairlead status 198.51.100.12
  fairlead status crawl/demo -o json`,
		Args: cli.Needs(1),
		RunE: c.Runs(func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
			if err := output.Check(cli.Text, cli.JSON); err != nil {
				return err
			}
			check = check || strict
			switch filtered := coolingDown || site != ""; {
			case filtered && len(args) > 0:
				return errors.New("--cooling-down and --cooling-down-for filter the list; omit the proxy's name")
			case check && (filtered || len(args) > 0):
				return errors.New("--check is about the whole installation; omit the proxy's name and the filters")
			case len(args) > 0:
				return showProxy(ctx, api, cmd.OutOrStdout(), output, args[0])
			case filtered:
				return showCoolingDown(ctx, api, cmd.OutOrStdout(), output, site)
			}
			return showStatus(ctx, api, cmd.OutOrStdout(), output, check, strict)
		}),
	}
	c.AddFlags(cmd.Flags())
	cmd.Flags().BoolVar(&check, "check", false, "exit with 1 if a failure needs attention, such as a component that is Down or Unknown")
	cmd.Flags().BoolVar(&strict, "strict", false, "like --check, but also for warnings, such as a pending approval or a certificate that expires soon")
	cmd.Flags().BoolVar(&coolingDown, "cooling-down", false, "list only the proxies that have a cooldown")
	cmd.Flags().StringVar(&site, "cooling-down-for", "", "list only the proxies that are cooling down for this `host`")
	output.AddFlag(cmd.Flags(), cli.Text, cli.JSON)

	return withSeveralStatuses(cmd, &output, &check, &strict)
}

type fleet struct {
	Proxies []client.ProxyStatus `json:"proxies"`
	Count   int                  `json:"count"`
}

func showCoolingDown(ctx context.Context, api *client.Client, w io.Writer, output cli.Output, site string) error {
	proxies, err := api.ProxiesCoolingDown(ctx, site)
	switch {
	case err != nil:
		return err
	case output == cli.JSON:
		return cli.PrintJSON(w, fleet{proxies, len(proxies)})
	}
	return printFleet(w, proxies)
}

func printFleet(w io.Writer, proxies []client.ProxyStatus) error {
	if len(proxies) == 0 {
		_, err := fmt.Fprintln(w, "No proxies found.")
		return err
	}
	t := cli.NewTable(w, "PROXY", "PHASE", "ADDRESS", "LATENCY", "LEASES", "COOLDOWNS", "EXIT", "MESSAGE")
	ready, leases := 0, 0
	for _, p := range proxies {
		t.Row(p.Namespace+"/"+p.Name, p.Phase, address(p), latency(p), leaseUsage(p), cooldowns(p), p.ExitIP, message(p))
		leases += p.ActiveLeases
		if p.Lendable {
			ready++
		}
	}
	t.Row()
	t.Row(fmt.Sprintf("Ready: %d of %d. Active leases: %d.", ready, len(proxies), leases))
	return t.Flush()
}

// proxyReport is the output of `fairlead status NAME`.
type proxyReport struct {
	client.ProxyDetails

	Leases []client.Listed `json:"leases"`
}

func showProxy(ctx context.Context, api *client.Client, w io.Writer, output cli.Output, arg string) error {
	namespace, name, err := resolveName(ctx, api, arg)
	if err != nil {
		return err
	}
	var r proxyReport
	if r.ProxyDetails, err = api.ProxyDetails(ctx, namespace, name); err != nil {
		return err
	}
	if r.Leases, err = api.List(ctx); err != nil {
		return err
	}
	r.Leases = slices.DeleteFunc(r.Leases, func(l client.Listed) bool { return l.Proxy.Namespace != namespace || l.Proxy.Name != name })
	if output == cli.JSON {
		return cli.PrintJSON(w, r)
	}
	return r.print(w)
}

// resolveName finds the proxy for a name, with or without a namespace, or for an address or exit IP.
func resolveName(ctx context.Context, api *client.Client, arg string) (namespace, name string, err error) {
	if namespace, name, ok := strings.Cut(arg, "/"); ok && !strings.Contains(arg, "://") {
		return namespace, name, nil
	}
	proxies, err := api.Proxies(ctx)
	if err != nil {
		return "", "", err
	}
	proxies = slices.DeleteFunc(proxies, func(p client.ProxyStatus) bool {
		return !slices.Contains([]string{p.Name, p.Host, p.ExitIP, net.JoinHostPort(p.Host, strconv.Itoa(p.Port)), address(p)}, arg)
	})
	switch {
	case len(proxies) == 0, arg == "":
		return "", "", fmt.Errorf("proxy %q not found; `fairlead status` lists all proxies", arg)
	case len(proxies) == 1:
		return proxies[0].Namespace, proxies[0].Name, nil
	}
	var names []string
	for _, p := range proxies[:min(len(proxies), 10)] {
		names = append(names, p.Namespace+"/"+p.Name)
	}
	return "", "", fmt.Errorf("%d proxies match %q, such as %s; use NAMESPACE/NAME", len(proxies), arg, strings.Join(names, ", "))
}

func (r proxyReport) print(w io.Writer) error {
	var attributes []string
	for _, name := range slices.Sorted(maps.Keys(r.Attributes)) {
		attributes = append(attributes, name+"="+r.Attributes[name])
	}
	t := cli.NewTable(w, "Proxy:", r.Namespace+"/"+r.Name)
	t.Row("Phase:", r.Phase)
	t.Row("Reason:", r.Reason)
	t.Row("Message:", message(r.ProxyStatus))
	t.Row("Provider:", cmp.Or(r.Provider, r.Mode))
	t.Row("Address:", address(r.ProxyStatus))
	t.Row("Exit IP:", r.ExitIP)
	t.Row("Latency:", latency(r.ProxyStatus))
	t.Row("Attributes:", strings.Join(attributes, ","))
	t.Row("Leases:", leaseUsage(r.ProxyStatus))
	t.Row("Cooldowns:", strconv.Itoa(len(r.Cooldowns)))
	if len(r.Leases) > 0 {
		t.Row()
		t.Row("LEASE", "CLIENT", "TARGET", "SESSION", "AGE", "EXPIRES")
	}
	for _, l := range r.Leases {
		t.Row(l.LeaseID, l.Client, l.Target, l.Session, rounded(time.Since(l.GrantedAt)), fromNow(time.Until(l.ExpiresAt)))
	}
	if len(r.Cooldowns) > 0 {
		t.Row()
		t.Row("COOLDOWN", "CAUSE", "BANS", "ENDS")
	}
	for _, c := range r.Cooldowns {
		ends := fromNow(time.Until(c.Until))
		if c.Strikes > 0 && c.Until.Before(time.Now()) {
			ends = "after a successful trial"
		}
		t.Row(cmp.Or(c.Target, "(no target)"), c.Cause(), strconv.Itoa(c.Strikes), ends)
	}
	return t.Flush()
}

// cooldowns formats the COOLDOWNS cell: the cooldown that ends last, and the number of others.
func cooldowns(p client.ProxyStatus) string {
	if len(p.ActiveCooldowns) == 0 {
		return ""
	}
	c := p.ActiveCooldowns[0]

	text := fmt.Sprintf("%s (%s)", cmp.Or(c.Target, "no target"), c.Cause())
	if p.CoolingDown > 1 {
		text += fmt.Sprintf(" +%d", p.CoolingDown-1)
	}
	return text
}

// message formats the MESSAGE cell, which also flags a shared exit address.
func message(p client.ProxyStatus) string {
	if p.SameExitAs == "" {
		return p.Message
	}

	return strings.TrimSuffix("same exit as "+p.SameExitAs+"; "+p.Message, "; ")
}

func address(p client.ProxyStatus) string {
	if p.Host == "" {
		return ""
	}
	return p.Scheme + "://" + net.JoinHostPort(p.Host, strconv.Itoa(p.Port))
}

func latency(p client.ProxyStatus) string {
	if !p.Healthy {
		return ""
	}
	return fmt.Sprintf("%dms", p.LatencyMillis)
}

func leaseUsage(p client.ProxyStatus) string {
	return fmt.Sprintf("%d/%d", p.ActiveLeases, p.MaxLeases)
}

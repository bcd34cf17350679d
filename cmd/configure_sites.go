package cmd

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

var hyphenated = regexp.MustCompile(`-[a-z]`)

// newSiteCommands returns the subcommands of `fairlead sites`.
func newSiteCommands() []*cobra.Command {
	list := listCommand("List the sites' limits, ban rules and settings", (*client.Client).ConfiguredSites, func(cmd *cobra.Command, sites []client.ConfiguredSite) error {
		t := cli.NewTable(cmd.OutOrStdout(), "TARGET", "SETTINGS")
		for _, s := range sites {
			t.Row(s.Target, s.Settings)
		}
		return t.Flush()
	})
	return []*cobra.Command{setSiteCommand(), unsetSiteCommand(), list}
}

func setSiteCommand() *cobra.Command {
	var c client.SiteChange
	cmd := &cobra.Command{
		Use:   "set HOST",
		Short: "Limit a site, or teach Fairlead its ban page",
		Long: `Changes the settings that you give, and retains the others. HOST may be a pattern: '*.cdn.example' for all
subdomains, or '*' for all hosts. A new entry inherits what it does not set from the next less specific one.
The --ban flags add one rule, which matches if all of them do.`,
		Example: `  fairlead sites set shop.example --per-minute 120 --max-concurrent 4 --include-subdomains
  fairlead sites set shop.example --ban-status 200 --ban-body 'unusual traffic'
  fairlead sites set tracker.example --block`,
		Args: cli.Needs(1, "missing host"),
	}
	f := cmd.Flags()
	f.IntSliceVar(&c.BanStatus, "ban-status", nil, "`statuses` of the ban page")
	banHeader := f.StringArray("ban-header", nil, "`header` of the ban page: a name, or \"name: text\"")
	banBody := f.StringArray("ban-body", nil, "`text` in the ban page")
	f.StringVar(&c.Pool, "pool", "", "`pool` through which the gateway sends the site's requests")
	f.StringVar(&c.RetryAfter, "retry-after", "", "`scope` that a Retry-After pauses: proxy or site")
	copyGiven := []func(){
		optional(f, f.Float64, &c.PerMinute, "per-minute", "`number` of requests per minute"),
		optional(f, f.Float64, &c.PerProxyPerMinute, "per-proxy-per-minute", "`number` of requests per minute through each proxy"),
		optional(f, f.Int, &c.MaxConcurrent, "max-concurrent", "`number` of requests at one time"),
		optional(f, f.Int, &c.RequestsPerTunnel, "requests-per-tunnel", "`number` of requests after which an opaque tunnel ends"),
		optional(f, f.Bool, &c.IncludeSubdomains, "include-subdomains", "share the entry with all subdomains; www. shares the limits even without it"),
		optional(f, f.Bool, &c.Inherit, "inherit", "take the other settings from the next less specific entry, as a new entry does; =false ends that"),
		optional(f, f.Bool, &c.Block, "block", "refuse all requests at the gateway"),
		optional(f, f.Bool, &c.RequireIntercept, "require-intercept", "refuse opaque tunnels"),
		optional(f, f.Bool, &c.Intercept, "intercept", "with =false, never intercept HTTPS"),
		optional(f, f.Bool, &c.Plain, "plain", "pass each response on at once: do not hold or repeat refused requests, and learn no limit"),
		optional(f, f.Bool, &c.SlowDown, "slow-down", "with =false, do not slow down when the site refuses requests"),
		optional(f, f.Bool, &c.Replay, "replay", "also send slow requests with a query or credentials to a second proxy; with =false, never repeat a slow or served request"),
		optional(f, f.Bool, &c.InsecureSkipVerify, "insecure-skip-verify", "accept any certificate when intercepting"),
	}
	return calling(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		if len(*banHeader) > 1 || len(*banBody) > 1 {
			return errors.New("a ban rule has one header and one body; run the command again for another rule")
		}
		c.BanHeader = strings.Join(*banHeader, "")
		c.BanBody = strings.Join(*banBody, "")
		for _, apply := range copyGiven {
			apply()
		}
		change, err := api.SetSite(ctx, args[0], c)
		return report(cmd, change, err)
	})
}

// optional defines a flag, and returns a function that points *field to its value if it was given.
func optional[T any](f *pflag.FlagSet, define func(string, T, string) *T, field **T, name, usage string) func() {
	value := define(name, *new(T), usage)
	return func() {
		if f.Changed(name) {
			*field = value
		}
	}
}

func unsetSiteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "unset HOST [SETTING...]",
		SuggestFor: []string{"rm", "remove", "delete"},
		Short:      "Remove some or all settings of a site",
		Long:       "A setting is named like its flag of `sites set`, or bans for all ban rules. Without one, the whole entry is removed.",
		Example: `  fairlead sites unset shop.example per-minute bans
  fairlead sites unset shop.example --yes`,
		Args: cli.Needs(0, "missing host"),
	}
	return removing(cmd, func(api *client.Client, ctx context.Context, host string, dryRun bool) (client.Change, error) {
		change := client.SiteChange{DryRun: dryRun}
		for _, name := range cmd.Flags().Args()[1:] {
			change.Unset = append(change.Unset, hyphenated.ReplaceAllStringFunc(name, func(s string) string { return strings.ToUpper(s[1:]) }))
		}
		if change.Unset == nil {
			return api.UnsetSite(ctx, host, dryRun)
		}
		return api.SetSite(ctx, host, change)
	})
}

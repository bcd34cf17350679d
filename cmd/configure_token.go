package cmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/text"
)

const timeLayout = "2006-01-02 15:04:05Z"

// newTokenCommand returns `fairlead token`.
func newTokenCommand() *cobra.Command {
	revoke := &cobra.Command{
		Use:     "revoke NAME",
		Aliases: []string{"rm"},
		Short:   "Revoke a token, and end its leases and tunnels",
		Example: "  fairlead token revoke shop-crawler --yes",
		Args:    oneName,
	}

	return group("token", "Create, list, change and revoke API tokens",
		createTokenCommand(), setTokenCommand(),
		listCommand("List the tokens with their limits and last use, and who still tries a revoked one", (*client.Client).Tokens, printTokens),
		removing(revoke, (*client.Client).RevokeToken))
}

func createTokenCommand() *cobra.Command {
	var spec client.TokenSpec
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a token, and print it once",
		Long:  "Prints only the token on standard output. Fairlead stores its hash, and cannot show it again.",
		Example: `  fairlead token create shop-crawler > shop.token
  fairlead token create news --max-leases 20 --monthly-bytes 50GB
  fairlead token create grafana --scope read`,
		Args: oneName,
	}
	f := cmd.Flags()
	f.StringSliceVar(&spec.Scopes, "scope", nil, "`scopes`: crawler, read or operator (default: crawler)")
	f.StringSliceVar(&spec.Namespaces, "namespace", nil, "`namespaces` whose proxies the token may use (default: all)")
	f.IntVar(&spec.MaxLeases, "max-leases", 0, "`number` of leases, requests and tunnels at one time (default: no limit)")
	f.IntVar(&spec.MaxWaiting, "max-waiting", 0, "`number` of requests that may wait for a proxy (default: no limit)")
	f.StringVar(&spec.DailyBytes, "daily-bytes", "", "`size` of the traffic through gateways in a day, such as 500MB")
	f.StringVar(&spec.MonthlyBytes, "monthly-bytes", "", "`size` of the traffic through gateways in a month, such as 50GB")
	f.Int32Var(&spec.ResetDay, "reset-day", 0, "`day` of the month on which --monthly-bytes resets (default: 1)")
	return calling(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		spec.Name = args[0]
		created, err := api.CreateToken(ctx, spec)
		if err != nil {
			return err
		}
		cmd.PrintErrln(created.Message)
		if _, err := fmt.Fprintln(cmd.OutOrStdout(), created.Secret); err != nil {
			// The cause is not wrapped, or Explain would blame the token file.
			return fmt.Errorf("the token is valid, but was not printed: %s; revoke it with `fairlead token revoke %s`", err.Error(), text.ShellWord(spec.Name))
		}
		return nil
	})
}

func printTokens(cmd *cobra.Command, list client.TokenList) error {
	t := cli.NewTable(cmd.OutOrStdout(), "NAME", "SCOPES", "NAMESPACES", "QUOTA", "BYTE LIMIT", "LAST USED")
	var revoked [][]string
	for _, token := range list.Tokens {
		if !token.Revoked {
			t.Row(token.Name, strings.Join(token.Scopes, ","), cmp.Or(strings.Join(token.Namespaces, ","), "all"),
				join(limit(token.MaxLeases, " leases"), limit(token.MaxWaiting, " waiting")),
				join(limit(token.DailyBytes, " a day"), limit(token.MonthlyBytes, " a month")), formatTime(token.LastUsed))
		} else if len(token.Attempts) == 0 {
			revoked = append(revoked, []string{token.Name, "", "0", ""})
		}
		for _, a := range token.Attempts {
			if a.Gateway {
				a.From += " (gateway)"
			}
			revoked = append(revoked, []string{token.Name, a.From, fmt.Sprint(a.Count), formatTime(a.Last)})
		}
	}
	if len(revoked) > 0 {
		t.Row()
		t.Row("REVOKED", "STILL TRIED FROM", "ATTEMPTS", "LAST ATTEMPT")
	}
	for _, row := range revoked {
		t.Row(row...)
	}
	if !list.Since.IsZero() {
		t.Row()
		t.Row("Uses and revocations are known since the API started, at " + formatTime(list.Since) + ".")
	}
	return t.Flush()
}

func limit[T comparable](value T, unit string) string {
	if value == *new(T) {
		return ""
	}
	return fmt.Sprint(value) + unit
}

func join(a, b string) string { return strings.Trim(a+", "+b, ", ") }

func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(timeLayout)
}

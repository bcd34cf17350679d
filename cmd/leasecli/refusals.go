package leasecli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// checkFilters refuses several filters, and names the command that combines them.
func checkFilters(q client.TrafficQuery) error {
	var flags []string
	for _, filter := range [][2]string{{"--client", q.Client}, {"--pool", q.Pool}, {"--site", q.Site}} {
		if filter[1] != "" {
			flags = append(flags, filter[0]+" "+text.ShellWord(filter[1]))
		}
	}
	switch {
	case q.Proxy != "" && len(flags) > 0:
		return errors.New(`--proxy cannot be combined with --pool, --site or --client; "fairlead sites HOST" shows a site's traffic by proxy`)
	case len(flags) > 1:
		return fmt.Errorf("set only one of --pool, --site and --client; to combine them, run: fairlead usage %s", strings.Join(flags, " "))
	}
	return nil
}

func printRefusals(w io.Writer, refusals []client.Refusal) error {
	var out strings.Builder
	for _, r := range refusals {
		fmt.Fprintf(&out, "\nRefused %d with %d %s\n", r.Count, r.Status, strings.TrimSuffix(r.Reason+": "+r.Cause, ": "))
		for _, line := range [][2]string{
			{"Client:", cmp.Or(r.Client, "(no verified token)")}, {"Pools:", strings.Join(r.Pools, ", ")},
			{"Latest:", strings.TrimSuffix(clockTime(r.Last)+" to "+r.Site, " to ")}, {"Error:", r.Message}, {"Remedy:", r.Remedy},
		} {
			if line[1] != "" {
				fmt.Fprintf(&out, "  %-8s%s\n", line[0], line[1])
			}
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

func printClient(w io.Writer, name string, state *client.Standing) error {
	if state == nil {
		return nil
	}
	_, err := fmt.Fprintf(w, `
Access: %s. Active leases: %d.
%s
Its sites and bytes: fairlead usage --client %[4]s --period 7d
Its changes:         fairlead activity --who %[4]s
`, state.Access, state.Leases, state.Message, text.ShellWord(name))
	return err
}

package leasecli

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// parseBefore reads the flag --before. A time of day means its latest occurrence in UTC.
func parseBefore(value string, now time.Time) (time.Time, error) {
	if value == "" {
		return time.Time{}, nil
	}
	for _, layout := range []string{"15:04", time.TimeOnly} {
		if clock, err := time.Parse(layout, value); err == nil {
			year, month, day := now.UTC().Date()
			at := time.Date(year, month, day, clock.Hour(), clock.Minute(), clock.Second(), 0, time.UTC)
			// A time that is just ahead is meant to include the current minute.
			if at.Sub(now) > 10*time.Minute {
				at = at.AddDate(0, 0, -1)
			}
			return at, nil
		}
	}
	at, err := time.Parse(time.RFC3339, strings.Replace(value, " ", "T", 1))
	if err != nil {
		return at, fmt.Errorf("invalid --before %q; use a time in UTC such as 03:15, or 2026-03-01T03:15:00+01:00", value)
	}
	return at, nil
}

func printFailures(w io.Writer, failures []client.FailedRequest) error {
	if len(failures) == 0 {
		return nil
	}
	var out strings.Builder
	oldest := failures[len(failures)-1].Time.UTC().Format(time.RFC3339Nano)
	fmt.Fprintf(&out, "\nLatest failed requests (\"fairlead traffic --before %s\" shows earlier ones):\n", oldest)
	for _, f := range failures {
		fmt.Fprintf(&out, "%s  %d %s  %s to %s\n", clockTime(f.Time), f.Status, f.Reason, f.Client, f.Host)
		if f.Proxy != "" {
			fmt.Fprintf(&out, "  Proxy:  %s, attempts: %d\n", strings.TrimSpace(f.Proxy+" "+f.ExitIP), f.Attempts)
		}
		if f.Message != "" {
			fmt.Fprintf(&out, "  Error:  %s\n", f.Message)
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

func printBans(w io.Writer, site *client.SiteDetails) error {
	if len(site.Bans) == 0 {
		return nil
	}
	if _, err := fmt.Fprintf(w, "\nAddresses banned in the last 7 days: %d\n", site.BanMatches); err != nil {
		return err
	}
	t := cli.NewTable(w, "ADDRESS", "LATEST BAN", "IN A ROW", "PROXY")
	for _, b := range site.Bans {
		strikes := strconv.Itoa(b.Strikes)
		if b.Strikes == 0 {
			strikes = "lifted"
		}
		t.Row(b.ExitIP, clockTime(b.BannedAt), strikes, b.Proxy)
	}
	if hidden := site.BanMatches - len(site.Bans); hidden > 0 {
		t.Row(fmt.Sprintf("%d more rows; raise --limit or set --search.", hidden))
	}
	return t.Flush()
}

func printMoves(w io.Writer, moves []client.SessionMove) error {
	if len(moves) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(w, "\nLatest sessions that moved:"); err != nil {
		return err
	}
	t := cli.NewTable(w, "TIME", "CLIENT", "SESSION", "REASON", "FROM", "TO")
	for _, m := range moves {
		t.Row(clockTime(m.Time), m.Client, m.Session, m.Reason, m.From, m.To)
	}
	return t.Flush()
}

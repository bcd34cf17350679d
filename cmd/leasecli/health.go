package leasecli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/text"
)

const timeLayout = "2006-01-02 15:04:05 MST"

// installation is the part of `fairlead status` that is not about proxies.
type installation struct {
	client.Health
	addonState

	// ByteLimits are the limits of which at least 80 % is used.
	ByteLimits []client.ByteLimit `json:"byteLimits,omitempty"`
	// Attention lists what needs a person.
	Attention []client.Attention `json:"attention"`
}

func readInstallation(ctx context.Context, api *client.Client) (i installation, err error) {
	i.Health, err = api.Health(ctx)
	if err != nil {
		return i, err
	}
	// If the limits cannot be read, the token may not see them, or the components show the reason.
	limits, _ := api.ByteLimits(ctx)
	i.ByteLimits = slices.DeleteFunc(limits, func(l client.ByteLimit) bool { return !l.Near() })
	i.addonState = readAddonState(ctx, api)

	i.Attention, err = api.Attention(ctx)

	return i, err
}

// check returns an error that names the failures in the list, and with strict also the warnings.
func (i installation) check(strict bool) error {
	var found []string
	for _, a := range i.Attention {
		if strict || a.Severity == client.SeverityFailure {
			found = append(found, a.Subject()+": "+a.Title)
		}
	}
	if len(found) == 0 {
		return nil
	}

	return errors.New(text.Line(strings.Join(found, "; ")))
}

func (i installation) print(w io.Writer) error {
	t := cli.NewTable(w, "COMPONENT", "STATE", "MESSAGE")
	for _, c := range i.Components {
		t.Row(c.Name, c.State, c.Message)
	}
	for _, c := range i.GitSyncs {
		t.Row("gitsync/"+c.Name, c.State, c.Message)
	}
	i.addonState.print(t)

	if i.Stalled != "" {
		t.Row()
		t.Row(i.Stalled)
	}

	t.Row()

	items := slices.Concat(i.Attention, i.unreachable)
	if len(items) > 0 {
		t.Row(fmt.Sprintf("NEEDS ATTENTION (%d)", len(items)))
	} else {
		t.Row("Nothing needs attention.")
	}

	for _, a := range items {
		printAttention(t, a)
	}
	return t.Flush()
}

func printAttention(t cli.Table, a client.Attention) {
	field := func(name, value string) {
		if value != "" {
			t.Row("  "+name+":", value)
		}
	}
	t.Row()
	t.Row(a.Severity + ": " + a.Subject() + ": " + a.Title)
	field("What", a.Message)
	if a.Commit != nil {
		field("Commit", a.Commit.String())
		field("Author", a.Commit.Reported)
	}
	if !a.Since.IsZero() {
		field("Since", fmt.Sprintf("%s (%s ago)", a.Since.Format(timeLayout), rounded(time.Since(a.Since))))
	}
	next := cmp.Or(a.Retry, "none; it waits for a person")
	if !a.NextAttempt.IsZero() {
		next = fmt.Sprintf("%s (%s)", a.NextAttempt.Format(timeLayout), fromNow(time.Until(a.NextAttempt)))
	}
	field("Next attempt", next)
	field("To resolve", a.Remedy)
}

// showStatus shows the proxies, the components, and last what needs attention, so that it stays on the screen. It
// shows the rest even if the proxies cannot be listed, because it gives the reason.
func showStatus(ctx context.Context, api *client.Client, w io.Writer, output cli.Output, check, strict bool) error {
	state, err := readInstallation(ctx, api)
	if err != nil {
		return err
	}
	var unhealthy error
	if check {
		unhealthy = state.check(strict)
	}
	proxies, listErr := api.Proxies(ctx)
	if output == cli.JSON {
		if listErr != nil {
			return listErr
		}
		return errors.Join(cli.PrintJSON(w, struct {
			fleet
			installation
		}{fleet{proxies, len(proxies)}, state}), unhealthy)
	}
	if listErr == nil {
		listErr = printFleet(w, proxies)
		_, _ = fmt.Fprintln(w) // a write error is returned below
	}
	return errors.Join(state.print(w), listErr, unhealthy)
}

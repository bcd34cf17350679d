package leasecli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/cli"
	"example.com/fairlead/api/client"
)

// addonState is what can hold all add-ons without being a failure. It is empty if the API manages no add-ons, or the token
// may not read them.
type addonState struct {
	Freeze   *client.Freeze     `json:"freeze,omitempty"`
	Followed []client.Component `json:"followed,omitempty"`
	// AddonsError explains why the freeze or the followed clusters are not known.
	AddonsError string `json:"addonsError,omitempty"`
	// Addons has one entry named * if the API has version 0.11.0, which reports no states.
	Addons []localAddon `json:"addons,omitempty"`
}

// localAddon is the state of an add-on in the cluster that was asked.
type localAddon struct {
	Name string `json:"name"`

	client.AddonState

	Until time.Time `json:"until,omitzero"`
}

func readAddonState(ctx context.Context, api *client.Client) (s addonState) {
	view, err := api.FollowedClusters(ctx)
	if hasNoAddons(err) {
		return s
	}

	for _, c := range view.Clusters {
		if c.Name == "" {
			s.Freeze = c.Freeze
		} else {
			s.Followed = append(s.Followed, followedRow(c))
		}
	}

	for _, row := range view.Rows {
		for _, g := range row.Groups {
			if slices.Contains(g.Members, len(view.Clusters)-1) {
				s.Addons = append(s.Addons, localAddon{row.Addon, g.AddonState, g.Until})
			}
		}
	}

	// Otherwise the cluster's add-ons would look as if they were all up to date.
	if len(view.Rows) > 0 && len(s.Addons) == 0 {
		unknown := client.AddonState{Phase: client.PhaseUnknown, State: client.StateUnknown, Message: "this version of the API reports no states; see `fairlead addon list`"}
		s.Addons = []localAddon{{Name: "*", AddonState: unknown}}
	}

	// An API of version 0.10.0 or earlier does not include the freeze.
	if err == nil && s.Freeze == nil {
		var freeze client.Freeze
		if freeze, err = api.Frozen(ctx); err == nil {
			s.Freeze = &freeze
		}
	}

	if err != nil {
		s.AddonsError = err.Error()
	}

	return s
}

func hasNoAddons(err error) bool {
	refusal, ok := errors.AsType[*client.Error](err)

	return ok && (refusal.Status == http.StatusForbidden || refusal.Status == http.StatusNotFound || refusal.Code == "no_addons")
}

func followedRow(c client.Cluster) client.Component {
	if c.Slow {
		return client.Component{Name: c.Name, State: client.ComponentUnknown, Message: "no response within a second; `fairlead clusters` waits longer"}
	}

	if c.Error != "" {
		return client.Component{Name: c.Name, State: client.ComponentDown, Message: "unreachable, so changes wait: " + c.Error}
	}

	var facts []string
	for _, commit := range c.Commits {
		facts = append(facts, fmt.Sprintf("has read %.7s", commit))
	}

	facts = append(facts, c.Warnings...)

	// An API of version 0.11.0 or earlier has no warnings.
	if len(c.Warnings) == 0 && len(c.FailingGitSyncs) > 0 {
		facts = append(facts, "failing GitSync: "+strings.Join(c.FailingGitSyncs, ", "))
	}

	if c.Freeze != nil && c.Freeze.Frozen {
		facts = append(facts, "frozen: "+c.Freeze.Reason)
	}

	return client.Component{Name: c.Name, State: client.ComponentUp, Message: strings.Join(facts, "; ")}
}

// print continues the table of components.
func (s addonState) print(t cli.Table) {
	for _, c := range s.Followed {
		t.Row("follow/"+c.Name, c.State, printable(c.Message))
	}

	switch f := s.Freeze; {
	case s.AddonsError != "":
		t.Row()
		t.Row(printable("Cannot read whether add-ons are frozen: " + s.AddonsError))
	case f != nil && f.Frozen:
		t.Row()
		t.Row(printable(fmt.Sprintf("Add-ons are frozen by %s since %s: %s", f.Who, f.Since.Format(timeLayout), f.Reason)))
	}
}

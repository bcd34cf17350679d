package leasecli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// addonState is what can hold all add-ons without being a failure. It is empty if the API manages no add-ons, or the token
// may not read them.
type addonState struct {
	Freeze   *client.Freeze     `json:"freeze,omitempty"`
	Followed []client.Component `json:"followed,omitempty"`
	// AddonsError explains why the freeze or the followed clusters are not known.
	AddonsError string `json:"addonsError,omitempty"`
	// Addons has the state of each add-on in the cluster that was asked.
	Addons []localAddon `json:"addons,omitempty"`

	// unreachable repeats the followed clusters that are not Up, for the text's list of what needs attention.
	unreachable []client.Attention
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

	s.unreachable = view.Unreachable()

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

	if err != nil {
		s.AddonsError = err.Error()
	}

	return s
}

func hasNoAddons(err error) bool {
	refusal, ok := errors.AsType[*client.Error](err)

	return ok && (refusal.Status == http.StatusForbidden || refusal.Code == "no_addons")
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

	if c.Freeze != nil && c.Freeze.Frozen {
		facts = append(facts, "frozen: "+c.Freeze.Reason)
	}

	return client.Component{Name: c.Name, State: client.ComponentUp, Message: strings.Join(facts, "; ")}
}

// print continues the table of components.
func (s addonState) print(t cli.Table) {
	for _, c := range s.Followed {
		t.Row("follow/"+c.Name, c.State, c.Message)
	}

	switch f := s.Freeze; {
	case s.AddonsError != "":
		t.Row()
		t.Row("Cannot read whether add-ons are frozen: " + s.AddonsError)
	case f != nil && f.Frozen:
		t.Row()
		t.Row(fmt.Sprintf("Add-ons are frozen by %s since %s: %s", f.Who, f.Since.Format(timeLayout), f.Reason))
	}
}

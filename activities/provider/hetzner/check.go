package hetzner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// unusedID is the highest ID that the API accepts. No resource has it.
const unusedID = 1<<53 - 1

// Check tests the token and the settings, and applies a change of allowedClients to the firewalls. It returns a
// status whose details are the defaults for a new server, and another one for each warning.
func (b *backend) Check(ctx context.Context) []provider.TargetStatus {
	statuses, err := b.check(urgent(ctx))
	if err != nil {
		return []provider.TargetStatus{{Name: "project", Reason: reason(err), Message: err.Error()}}
	}
	return statuses
}

func (b *backend) check(ctx context.Context) ([]provider.TargetStatus, error) {
	// Only a write reveals a read-only token. This one changes nothing.
	_, _, err := b.api.Firewall.Update(ctx, &hcloud.Firewall{ID: unusedID}, hcloud.FirewallUpdateOpts{})
	if err := ignore(err, hcloud.ErrorCodeNotFound, hcloud.ErrorCodeInvalidInput); err != nil {
		return nil, classify("check the token", err)
	}
	clients, err := b.settings.Clients(ctx, b.settings.endpoint())
	if err != nil {
		return nil, err
	}
	if _, err := b.currentProject(ctx); err != nil {
		return nil, err
	}
	c, err := b.recentCatalog(ctx)
	if err != nil {
		return nil, err
	}
	details := map[string]string{"endpoint": b.settings.endpoint(), "allowedClients": strings.Trim(fmt.Sprint(clients), "[]"), "image": c.debian}
	soldOut := true
	for _, location := range b.settings.Locations {
		switch chosen, err := b.chooseType(c, location, ""); {
		case errors.Is(err, provider.ErrQuotaExceeded):
			details[location] = "sold out"
		case err != nil:
			return nil, err
		default:
			details[location], details[location+"Price"] = chosen.name, chosen.cost()
			soldOut = false
		}
	}
	statuses := []provider.TargetStatus{{Name: "project", Ready: true, Reason: "Ready", Details: details}}
	if soldOut {
		statuses = append(statuses, provider.TargetStatus{Name: "locations", Reason: "SoldOut", Message: "no location has a small server type; add one with `fairlead provider set NAME --locations` or in the chart's providers, or choose a server type"})
	}
	if _, err := b.firewalls.Get(ctx, time.Now().Add(-cacheAge)); err != nil {
		return nil, err
	}
	servers, err := b.servers.Get(ctx, time.Now().Add(-cacheAge)) // Each sweep refreshes this list.
	var labels []map[string]string
	for _, server := range servers {
		marks := maps.Clone(server.Labels)
		marks[cloud.MarkProxy] = proxyName(marks)
		labels = append(labels, marks)
	}
	return append(statuses, cloud.OutdatedClients(clients, labels)...), err
}

func reason(err error) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "Timeout"
	case errors.Is(err, errNoToken), hcloud.IsError(err, hcloud.ErrorCodeUnauthorized):
		return "InvalidCredentials"
	case hcloud.IsError(err, hcloud.ErrorCodeForbidden):
		return "PermissionDenied"
	case hcloud.IsError(err, hcloud.ErrorCodeRateLimitExceeded):
		return "RateLimited"
	case errors.Is(err, provider.ErrPermanent):
		return "InvalidSettings"
	}
	return "Unreachable"
}

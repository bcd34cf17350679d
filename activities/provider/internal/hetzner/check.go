package hetzner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
)

// unusedID is the highest ID that the API accepts. No resource has it.
const unusedID = 1<<53 - 1

// Check tests the token and the settings, and applies a change of allowedClients to the firewalls. It returns a
// single status, whose details are the defaults for a new server.
func (b *backend) Check(ctx context.Context) []provider.TargetStatus {
	details, err := b.check(urgent(ctx))
	if err != nil {
		return []provider.TargetStatus{{Name: "project", Reason: reason(err), Message: err.Error()}}
	}
	return []provider.TargetStatus{{Name: "project", Ready: true, Reason: "Ready", Details: details}}
}

func (b *backend) check(ctx context.Context) (map[string]string, error) {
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
	for _, location := range b.settings.Locations {
		serverType, err := b.chooseType(c, location, "")
		if errors.Is(err, provider.ErrQuotaExceeded) {
			serverType = "sold out"
		} else if err != nil {
			return nil, err
		}
		details[location] = serverType
	}
	_, err = b.firewalls.Get(ctx, time.Now().Add(-cacheAge))
	return details, err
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

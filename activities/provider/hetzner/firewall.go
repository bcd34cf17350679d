package hetzner

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// labelAdmits marks a firewall with the port that it admits. A project can have few firewalls, so the servers of a
// provider share one for each port.
const labelAdmits = cloud.MarkPrefix + "admits"

// ensureFirewall returns the firewall for a port, from a list that is at most maxAge old, or creates it.
func (b *backend) ensureFirewall(ctx context.Context, number int32, maxAge time.Duration) (*hcloud.Firewall, error) {
	port := fmt.Sprint(number)
	if firewall, err := b.findFirewall(ctx, port, maxAge); firewall != nil || err != nil {
		return firewall, err
	}
	rules, err := b.rules(ctx, port)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("fairlead-%s-%s-%.4x", b.marks.Provider, port, sha256.Sum256([]byte(b.marks.Cluster)))
	_, _, err = b.api.Firewall.Create(ctx, hcloud.FirewallCreateOpts{Name: name, Labels: b.ownLabels(labelAdmits, port), Rules: rules})
	if err := ignore(err, hcloud.ErrorCodeUniquenessError); err != nil {
		return nil, classify("create firewall "+name, err)
	}
	firewall, err := b.findFirewall(ctx, port, 0)
	if firewall == nil && err == nil {
		return nil, fmt.Errorf("firewall %s was deleted, or lacks Fairlead's labels", name)
	}
	return firewall, err
}

func (b *backend) findFirewall(ctx context.Context, port string, maxAge time.Duration) (*hcloud.Firewall, error) {
	firewalls, err := b.firewalls.Get(ctx, time.Now().Add(-maxAge))
	if i := slices.IndexFunc(firewalls, func(f *hcloud.Firewall) bool { return f.Labels[labelAdmits] == port }); i >= 0 {
		return firewalls[i], err
	}
	return nil, err
}

// syncFirewalls lists the firewalls, and corrects the rules of any that differ from allowedClients.
func (b *backend) syncFirewalls(ctx context.Context) ([]*hcloud.Firewall, error) {
	firewalls, err := b.listFirewalls(ctx)
	if err != nil {
		return nil, err
	}
	for _, firewall := range firewalls {
		rules, err := b.rules(ctx, firewall.Labels[labelAdmits])
		if err != nil {
			return nil, err
		}
		if !slices.Equal(flatten(rules), flatten(firewall.Rules)) {
			_, _, err := b.api.Firewall.SetRules(ctx, firewall, hcloud.FirewallSetRulesOpts{Rules: rules})
			if err := ignore(err, hcloud.ErrorCodeNotFound); err != nil {
				return nil, classify("set the rules of firewall "+firewall.Name, err)
			}
		}
	}
	return firewalls, nil
}

func (b *backend) listFirewalls(ctx context.Context) ([]*hcloud.Firewall, error) {
	firewalls, err := b.api.Firewall.AllWithOpts(ctx, hcloud.FirewallListOpts{ListOpts: b.ownResources()})
	return firewalls, classify("list the firewalls", err)
}

// rules admits allowedClients to the port. A firewall without outbound rules allows all outbound traffic.
func (b *backend) rules(ctx context.Context, port string) ([]hcloud.FirewallRule, error) {
	clients, err := b.settings.Clients(ctx, b.settings.endpoint())
	rule := hcloud.FirewallRule{Direction: hcloud.FirewallRuleDirectionIn, Protocol: hcloud.FirewallRuleProtocolTCP, Port: &port}
	for _, client := range clients {
		rule.SourceIPs = append(rule.SourceIPs, net.IPNet{IP: client.Addr().AsSlice(), Mask: net.CIDRMask(client.Bits(), client.Addr().BitLen())})
	}
	return []hcloud.FirewallRule{rule}, err
}

// flatten returns a sorted line for each network of each rule, for comparison.
func flatten(rules []hcloud.FirewallRule) (lines []string) {
	for _, rule := range rules {
		port := ""
		if rule.Port != nil {
			port = *rule.Port
		}
		for _, network := range slices.Concat(rule.SourceIPs, rule.DestinationIPs) {
			lines = append(lines, fmt.Sprintln(rule.Direction, rule.Protocol, port, network.String()))
		}
	}
	slices.Sort(lines)
	return lines
}

// deleteUnusedFirewalls returns provider.ErrBusy while a firewall is applied only to deleted servers.
func (b *backend) deleteUnusedFirewalls(ctx context.Context) error {
	firewalls, err := b.listFirewalls(ctx)
	if err != nil {
		return err
	}
	for _, firewall := range firewalls {
		if len(firewall.AppliedTo) == 0 {
			// A concurrent Create may have started to use the firewall.
			err = ignore(b.deleteFirewall(ctx, firewall), hcloud.ErrorCodeResourceInUse)
		} else {
			err = b.confirmInUse(ctx, firewall)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// confirmInUse returns provider.ErrBusy unless the firewall has a server that exists. A deleted server stays in the
// firewall's list for some seconds. To save requests, only the first two are looked up.
func (b *backend) confirmInUse(ctx context.Context, firewall *hcloud.Firewall) error {
	for _, resource := range firewall.AppliedTo[:min(len(firewall.AppliedTo), 2)] {
		if resource.Server == nil { // The user added a label selector.
			return nil
		}
		server, _, err := b.api.Server.GetByID(ctx, resource.Server.ID)
		if err != nil || server != nil && server.Status != hcloud.ServerStatusDeleting {
			return classify("get a server of firewall "+firewall.Name, err)
		}
	}
	return fmt.Errorf("firewall %s is still applied to a deleted server: %w", firewall.Name, provider.ErrBusy)
}

func (b *backend) deleteFirewall(ctx context.Context, firewall *hcloud.Firewall) error {
	_, err := b.api.Firewall.Delete(ctx, firewall)
	return classify("delete firewall "+firewall.Name, ignore(err, hcloud.ErrorCodeNotFound))
}

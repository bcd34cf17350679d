package hetzner

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/hetznercloud/hcloud-go/v2/hcloud/schema"

	"example.com/fairlead/deploy/local/fakes/guest"
)

// assignAddress gives a new server the address that was released last in its location, if there is one.
func (c *Cloud) assignAddress(s *server) {
	ip, free := guest.Address(), c.released[s.Location.Name]
	if n := len(free); n > 0 {
		ip, c.released[s.Location.Name] = free[n-1], free[:n-1]
	}
	id := c.nextID()
	c.addresses[id] = &schema.PrimaryIP{
		ID: id, IP: ip, Name: fmt.Sprint("primary_ip-", id), Type: "ipv4", AssigneeID: &s.ID, AssigneeType: "server", AutoDelete: true,
		Created: now(), Location: s.Location, Labels: map[string]string{}, DNSPtr: []schema.PrimaryIPDNSPTR{},
	}
	s.PublicNet.IPv4 = schema.ServerPublicNetIPv4{ID: id, IP: ip}
}

func (c *Cloud) release(a *schema.PrimaryIP) {
	delete(c.addresses, a.ID)
	c.released[a.Location.Name] = append(c.released[a.Location.Name], a.IP)
}

func (c *Cloud) listAddresses(req request) (reply, *schema.Error) {
	return page(req, "primary_ips", slices.DeleteFunc(sorted(c.addresses), func(a *schema.PrimaryIP) bool { return !req.selects(a.Labels) }))
}

func getAddress(a *schema.PrimaryIP, _ request) (reply, *schema.Error) {
	return reply{"primary_ip": a}, nil
}

func updateAddress(a *schema.PrimaryIP, req request) (reply, *schema.Error) {
	body, refusal := decode[schema.PrimaryIPUpdateRequest](req)
	if refusal == nil {
		refusal = setLabels(&a.Labels, body.Labels)
	}
	if refusal != nil {
		return nil, refusal
	}
	a.Name, a.AutoDelete = cmp.Or(body.Name, a.Name), *cmp.Or(body.AutoDelete, &a.AutoDelete)
	return reply{"primary_ip": a}, nil
}

func (c *Cloud) deleteAddress(a *schema.PrimaryIP, _ request) (reply, *schema.Error) {
	if a.AssigneeID != nil {
		return nil, refuse("must_be_unassigned", "the Primary IP is still assigned")
	}
	c.release(a)
	return nil, nil
}

func (c *Cloud) listFirewalls(req request) (reply, *schema.Error) {
	return page(req, "firewalls", slices.DeleteFunc(sorted(c.firewalls), func(f *schema.Firewall) bool {
		return !req.selects(f.Labels) || !req.allows("name", f.Name)
	}))
}

func (c *Cloud) createFirewall(req request) (reply, *schema.Error) {
	body, refusal := decode[schema.FirewallCreateRequest](req)
	f := &schema.Firewall{ID: c.nextID(), Name: body.Name, Created: now(), Labels: map[string]string{}, AppliedTo: []schema.FirewallResource{}}
	if refusal := cmp.Or(refusal, setLabels(&f.Labels, body.Labels), storeRules(f, body.Rules)); refusal != nil {
		return nil, refusal
	}
	if body.Name == "" || len(body.Name) > 128 || len(body.ApplyTo) > 0 {
		return nil, invalid("name or apply_to")
	}
	if slices.ContainsFunc(sorted(c.firewalls), func(other *schema.Firewall) bool { return other.Name == f.Name }) {
		return nil, refuse("uniqueness_error", "firewall name is already used")
	}
	c.firewalls[f.ID] = f
	return reply{"firewall": f, "actions": []schema.Action{}}, nil
}

func updateFirewall(f *schema.Firewall, req request) (reply, *schema.Error) {
	_, refusal := decode[struct{}](req)
	return reply{"firewall": f}, refusal
}

func (c *Cloud) deleteFirewall(f *schema.Firewall, _ request) (reply, *schema.Error) {
	if len(f.AppliedTo) > 0 {
		return nil, refuse("resource_in_use", "firewall is still in use")
	}
	delete(c.firewalls, f.ID)
	return nil, nil
}

func (c *Cloud) setRules(f *schema.Firewall, req request) (reply, *schema.Error) {
	body, refusal := decode[schema.FirewallActionSetRulesRequest](req)
	if refusal == nil {
		refusal = storeRules(f, body.Rules)
	}
	return reply{"actions": []*schema.Action{c.newAction("set_firewall_rules", "firewall", f.ID)}}, refusal
}

func (c *Cloud) removeFirewall(f *schema.Firewall, req request) (reply, *schema.Error) {
	body, refusal := decode[schema.FirewallActionRemoveFromResourcesRequest](req)
	if refusal != nil {
		return nil, refusal
	}
	for _, resource := range body.RemoveFrom {
		if resource.Server == nil || c.servers[resource.Server.ID] == nil {
			return nil, invalid("remove_from")
		}
		s := c.servers[resource.Server.ID]
		s.PublicNet.Firewalls = slices.DeleteFunc(slices.Clone(s.PublicNet.Firewalls), func(applied schema.ServerFirewall) bool { return applied.ID == f.ID })
		detach(f, s.ID)
	}
	return reply{"actions": []*schema.Action{c.newAction("remove_firewall", "firewall", f.ID)}}, nil
}

func detach(f *schema.Firewall, serverID int64) {
	f.AppliedTo = slices.DeleteFunc(f.AppliedTo, func(r schema.FirewallResource) bool { return r.Server.ID == serverID })
}

// storeRules accepts inbound TCP rules, whose sources must have no host bits.
func storeRules(f *schema.Firewall, rules []schema.FirewallRuleRequest) *schema.Error {
	stored := []schema.FirewallRule{}
	for _, r := range rules {
		malformed := slices.ContainsFunc(r.SourceIPs, func(cidr string) bool {
			prefix, err := netip.ParsePrefix(cidr)
			return err != nil || prefix != prefix.Masked()
		})
		if malformed || len(r.SourceIPs) == 0 || len(r.SourceIPs) > 100 || r.Direction != "in" || r.Protocol != "tcp" || r.Port == nil {
			return invalid("rules")
		}
		stored = append(stored, schema.FirewallRule{Direction: r.Direction, Protocol: r.Protocol, Port: r.Port, SourceIPs: r.SourceIPs, DestinationIPs: []string{}})
	}
	f.Rules = stored
	return nil
}

package hetzner

import (
	"cmp"
	"slices"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"example.com/fairlead/deploy/local/fakes/guest"
)

type server struct {
	schema.Server
	userData  string
	visibleAt time.Time
	proxy     *guest.Proxy
}

// wireServer is a server without IPv6, which the SDK's type cannot encode as null.
type wireServer struct {
	schema.Server
	PublicNet struct {
		schema.ServerPublicNet
		IPv6 *struct{} `json:"ipv6"`
	} `json:"public_net"`
}

func (c *Cloud) listServers(req request) (reply, *schema.Error) {
	var found []wireServer
	for _, s := range sorted(c.servers) {
		if s.visible() && req.allows("name", s.Name) && req.allows("status", s.Status) && req.selects(s.Labels) {
			found = append(found, s.wire())
		}
	}
	return page(req, "servers", found)
}

func (c *Cloud) createServer(req request) (reply, *schema.Error) {
	body, refusal := decode[schema.ServerCreateRequest](req)
	if refusal != nil {
		return nil, refusal
	}
	s := &server{userData: body.UserData, visibleAt: time.Now().Add(req.fault.Hidden), Server: schema.Server{
		ID: c.nextID(), Name: body.Name, Status: "initializing", Locked: true, Created: now(), Labels: map[string]string{},
		PrivateNet: []schema.ServerPrivateNet{}, Volumes: []int64{}, LoadBalancers: []int64{},
		PublicNet: schema.ServerPublicNet{FloatingIPs: []int64{}, Firewalls: []schema.ServerFirewall{}},
	}}
	// The reference does not say which error comes first, so the least helpful one does: a limit hides a taken name.
	if refusal := cmp.Or(c.validate(body), setLabels(&s.Labels, body.Labels), c.resolve(s, body), c.checkAccount(body.Name)); refusal != nil {
		return nil, refusal
	}
	c.servers[s.ID] = s
	c.assignAddress(s)
	for _, f := range body.Firewalls {
		s.PublicNet.Firewalls = append(s.PublicNet.Firewalls, schema.ServerFirewall{ID: f.Firewall, Status: "applied"})
		firewall := c.firewalls[f.Firewall]
		firewall.AppliedTo = append(firewall.AppliedTo, schema.FirewallResource{Type: "server", Server: &schema.FirewallResourceServer{ID: s.ID}})
	}
	action := c.newAction("create_server", "server", s.ID)
	action.Status, action.Progress, action.Finished = "running", 0, nil
	result := reply{"server": s.wire(), "action": *action, "next_actions": []schema.Action{}, "root_password": nil}
	if len(body.SSHKeys) == 0 {
		result["root_password"] = "dummy-root-password"
	}
	c.after(c.options.Boot+req.fault.Slow, func() { c.finishCreate(s, action, req.fault.ActionError) })
	return result, nil
}

func (c *Cloud) validate(body schema.ServerCreateRequest) *schema.Error {
	switch {
	case len(validation.IsDNS1123Subdomain(body.Name)) > 0:
		return invalid("name")
	case len(body.UserData) > 32<<10:
		return invalid("user_data")
	case body.PublicNet == nil || *body.PublicNet != schema.ServerCreatePublicNet{EnableIPv4: true}:
		return invalid("public_net")
	case slices.ContainsFunc(body.SSHKeys, func(id int64) bool { return id != adminKey }):
		return invalid("ssh_keys")
	case slices.ContainsFunc(body.Firewalls, func(f schema.ServerCreateFirewalls) bool { return c.firewalls[f.Firewall] == nil }):
		return invalid("firewalls")
	case len(body.Volumes)+len(body.Networks) > 0 || body.PlacementGroup != 0 || body.StartAfterCreate != nil:
		return invalid("volumes, networks, placement_group or start_after_create")
	}
	return nil
}

func (c *Cloud) checkAccount(name string) *schema.Error {
	switch o := c.options; {
	case o.ServerLimit > 0 && len(c.servers) >= o.ServerLimit:
		return refuse("resource_limit_exceeded", "server limit reached")
	case o.AddressLimit > 0 && len(c.addresses) >= o.AddressLimit:
		return refuse("resource_limit_exceeded", "Primary IP limit exceeded")
	case slices.ContainsFunc(sorted(c.servers), func(s *server) bool { return s.Name == name }):
		return refuse("uniqueness_error", "server name is already used")
	}
	return nil
}

func (c *Cloud) finishCreate(s *server, action *schema.Action, failure string) {
	s.Locked = false
	action.Status, action.Progress, action.Finished = "success", 100, new(now())
	refusal := refuse(failure, "injected fault")
	if failure == "" {
		refusal = c.boot(s)
	}
	if refusal != nil {
		action.Status, action.Error = "error", &schema.ActionError{Code: refusal.Code, Message: refusal.Message}
		c.remove(s)
	}
}

func (c *Cloud) boot(s *server) *schema.Error {
	if !c.options.NoProxies && s.proxy == nil {
		var err error
		if s.proxy, err = guest.Start(s.userData, s.PublicNet.IPv4.IP); err != nil {
			return refuse("server_error", "%s", err)
		}
	}
	s.Status = "running"
	return nil
}

func (c *Cloud) remove(s *server) {
	s.powerOff()
	delete(c.servers, s.ID)
	c.after(c.options.Detach, func() {
		for _, firewall := range c.firewalls {
			detach(firewall, s.ID)
		}
		address := c.addresses[s.PublicNet.IPv4.ID]
		address.AssigneeID = nil
		if address.AutoDelete {
			c.release(address)
		}
	})
}

func (c *Cloud) withServer(h func(*server, request) (reply, *schema.Error)) handler {
	return with(c.servers, func(s *server, req request) (reply, *schema.Error) {
		if !s.visible() {
			return nil, refuse("not_found", "server with ID %d not found", s.ID)
		}
		return h(s, req)
	})
}

func getServer(s *server, _ request) (reply, *schema.Error) { return reply{"server": s.wire()}, nil }

func updateServer(s *server, req request) (reply, *schema.Error) {
	body, refusal := decode[struct{ Labels *map[string]string }](req)
	if refusal == nil {
		refusal = setLabels(&s.Labels, body.Labels)
	}
	return reply{"server": s.wire()}, refusal
}

func (c *Cloud) deleteServer(s *server, _ request) (reply, *schema.Error) {
	if s.Locked {
		return nil, refuse("locked", "server is locked")
	}
	c.remove(s)
	return reply{"action": c.newAction("delete_server", "server", s.ID)}, nil
}

func (c *Cloud) powerOn(s *server, _ request) (reply, *schema.Error) {
	if s.Locked {
		return nil, refuse("locked", "server is locked")
	}
	return reply{"action": c.newAction("start_server", "server", s.ID)}, c.boot(s)
}

func (c *Cloud) powerOff(s *server, _ request) (reply, *schema.Error) {
	if s.Locked {
		return nil, refuse("locked", "server is locked")
	}
	s.powerOff()
	return reply{"action": c.newAction("stop_server", "server", s.ID)}, nil
}

func (c *Cloud) getAction(req request) (reply, *schema.Error) {
	return with(c.actions, func(a *schema.Action, _ request) (reply, *schema.Error) { return reply{"action": a}, nil })(req)
}

// newAction returns an action that has succeeded.
func (c *Cloud) newAction(command, kind string, id int64) *schema.Action {
	a := &schema.Action{
		ID: c.nextID(), Command: command, Status: "success", Progress: 100, Started: now(), Finished: new(now()),
		Resources: []schema.ActionResourceReference{{ID: id, Type: kind}},
	}
	c.actions[a.ID] = a
	return a
}

func (s *server) powerOff() {
	s.proxy.Close()
	s.Status, s.proxy = "off", nil
}

func (s *server) visible() bool { return !time.Now().Before(s.visibleAt) }

func (s *server) wire() wireServer {
	w := wireServer{Server: s.Server}
	w.PublicNet.ServerPublicNet = s.PublicNet
	return w
}

package server

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
)

// maxIdentity limits the name and endpoint of an imported ban, which become part of a journal key.
const maxIdentity = 700

// exitOf returns the address by which the bans of p are remembered, or "" if it is unknown. An IPv6 address stands
// for itself and not for its /64, because the proxies on one machine may each have an address from the same /64.
func exitOf(p *crawl.Proxy) string {
	sources := []string{p.Status.ExitIP}
	// A failed probe clears status.exitIP, so other sources count only while the probes pass. The host of an
	// External proxy is not among them: it may be a vendor's gateway to many addresses.
	if p.Spec.Mode != crawl.ModeExternal && serving(p) {
		sources = append(sources, p.Status.ProviderExitIP)
		if host, _ := netip.ParseAddr(p.Status.IP); host.IsGlobalUnicast() {
			sources = append(sources, p.Status.IP)
		}
	}
	for _, text := range sources {
		exit, err := netip.ParseAddr(text)
		exit = exit.Unmap().WithZone("")
		// A nearby probe URL may see localhost or a load balancer for all proxies, whatever their exit addresses are.
		if err == nil && !exit.IsPrivate() && exit != netip.AddrFrom4([4]byte{127, 0, 0, 1}) && exit != netip.IPv6Loopback() {
			return exit.String()
		}
	}
	return ""
}

func exportBans(w http.ResponseWriter, r *http.Request, e *lease.Engine) error {
	if err := httpapi.OperatorOnly(r, "list banned addresses"); err != nil {
		return err
	}
	bans, err := e.AddressBans(r.Context())
	if err != nil {
		return err
	}
	body := apiclient.AddressBans{Bans: make([]apiclient.AddressBan, len(bans))}
	for i, b := range bans {
		body.Bans[i] = apiclient.AddressBan(b)
	}
	httpapi.Respond(w, http.StatusOK, body)
	return nil
}

func (s *server) importBans(w http.ResponseWriter, r *http.Request, e *lease.Engine) error {
	var body apiclient.AddressBans
	if err := cmp.Or(httpapi.OperatorOnly(r, "import banned addresses"), httpapi.Decode(r, &body)); err != nil {
		return err
	}
	bans := make([]lease.AddressBan, len(body.Bans))
	for i, b := range body.Bans {
		if problem := banProblem(b); problem != "" {
			return httpapi.BadRequest("invalid_body", "bans[%d]: %s", i, problem)
		}
		bans[i] = lease.AddressBan(b)
	}
	if err := e.ImportAddressBans(r.Context(), bans); err != nil {
		return err
	}
	s.recordCooldown(r, fmt.Sprintf("merged banned addresses (bans: %d)", len(bans)))
	awaitGateways(r, e)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// banProblem returns why b cannot be imported, or "".
func banProblem(b apiclient.AddressBan) string {
	exit, _ := netip.ParseAddr(b.ExitIP)
	target, _ := targetOf(b.Target)
	switch {
	case b.ExitIP != "" && (!exit.IsValid() || exit.Unmap().WithZone("").String() != b.ExitIP):
		return "exitIP must be an IP address in canonical form"
	case target != b.Target:
		return "target must be a lower-case host"
	case !strings.Contains(b.Proxy, "/") || strings.Contains(b.Proxy+b.Endpoint, " ") || len(b.Proxy+b.Endpoint) > maxIdentity:
		return "proxy must be namespace/name, and endpoint must be scheme://host:port"
	case b.Strikes < 0 || b.Strikes > maxStrikes:
		return fmt.Sprintf("strikes must be between 0 and %d", maxStrikes)
	case b.BannedAt.IsZero():
		return "bannedAt is required"
	}
	return ""
}

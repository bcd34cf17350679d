package server

import (
	"net/http"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
)

// maxOldGateways bounds server.oldGateways. A gateway that is evicted is recognized again at its next observation.
const maxOldGateways = 1024

// errOldGateway refuses a gateway of 0.6.0 or earlier. Such a gateway cannot pace a site that refuses requests, and sends
// an observation so that the API does. Until then, its calls are the same as those of a supported gateway.
//
// The code is "forbidden" because the gateway then stops using its leases, and shows the message to its clients.
var errOldGateway = httpapi.NewError(http.StatusForbidden, "forbidden", "this gateway is more than one release older than the API; upgrade the gateway")

// gatewayKey includes the token's name, so that one token cannot lock others out of a gateway.
type gatewayKey struct{ client, gateway string }

func gatewayKeyOf(r *http.Request) gatewayKey {
	return gatewayKey{client: httpapi.CallerOf(r).Client, gateway: r.Header.Get(reservation.HeaderGateway)}
}

// markTooOld records that the gateway which sent r must be refused, and returns the refusal.
func (s *server) markTooOld(r *http.Request) error {
	key := gatewayKeyOf(r)
	s.oldGateways.Add(key, true)
	s.Log.WarnContext(r.Context(), "refusing a gateway that is too old; upgrade it", "client", key.client, "gateway", key.gateway)

	return errOldGateway
}

// unlessTooOld refuses the gateways that markTooOld has recorded.
func (s *server) unlessTooOld(serve func(http.ResponseWriter, *http.Request, *lease.Engine)) func(http.ResponseWriter, *http.Request, *lease.Engine) {
	return func(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
		if _, tooOld := s.oldGateways.Get(gatewayKeyOf(r)); tooOld {
			s.fail(w, r, errOldGateway)

			return
		}

		serve(w, r, e)
	}
}

package server

import (
	"example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local"
)

// temporalExposure returns a row for `fairlead status` if other local users can control the server's own Temporal.
func (o *serverOptions) temporalExposure(stack *local.Stack) []client.Component {
	var cause string

	switch {
	case o.TemporalAddress != "":
		return nil
	case stack.TemporalTLS == nil:
		cause = "the Temporal CLI's server has no authentication; install temporal-devserver with `make install` in a checkout"
	case o.Ports.TemporalUI != 0:
		cause = "the Temporal UI has no login; omit --temporal-ui-port"
	default:
		return nil
	}

	return []client.Component{{
		Name: "temporal-auth", State: client.ComponentNotConfigured, Message: "every user of this machine can control Fairlead, because " + cause,
	}}
}

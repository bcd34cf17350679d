package server

import (
	"context"
	"log/slog"

	"go.temporal.io/sdk/client"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/temporal/conn"
)

// minTemporalSize is several times the size of an empty database.
const minTemporalSize = 4 << 20

// boundSpace keeps the state directory small until ctx is canceled.
func (o *serverOptions) boundSpace(ctx context.Context, stack *local.Stack) {
	space := Space{StateDir: o.StateDir, Limit: o.temporalSize.Value(), Namespace: o.temporalNamespace, Reset: stack.ResetTemporal, Log: slog.Default()}
	if o.TemporalAddress == "" {
		base := &client.Options{ConnectionOptions: client.ConnectionOptions{TLS: stack.TemporalTLS}}
		c, err := conn.Lazy(conn.Options{Address: stack.TemporalAddress, Namespace: o.temporalNamespace, Log: space.Log, Base: base})
		if err != nil {
			space.Log.Error("cannot bound Temporal's database", "error", err)
			return
		}
		defer c.Close()
		space.Temporal = c.WorkflowService()
	}
	space.Run(ctx)
}

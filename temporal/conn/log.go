package conn

import (
	"context"
	"log/slog"
)

// activityFailed is the SDK's error-level message for a failed activity attempt. Such failures are
// routine, and are reported in the object's status and Events.
const activityFailed = "Activity error."

// heartbeatFailed is the SDK's warning for a heartbeat that fails. That is how an interrupted wait learns that its
// operation has ended. An outage of Temporal is logged by the pollers.
const heartbeatFailed = "RecordActivityHeartbeat with error"

// demotingHandler lowers those two messages to the info level.
type demotingHandler struct{ slog.Handler }

func (h demotingHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == activityFailed || r.Message == heartbeatFailed {
		if r.Level = slog.LevelInfo; !h.Enabled(ctx, r.Level) {
			return nil
		}
	}
	return h.Handler.Handle(ctx, r)
}

func (h demotingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return demotingHandler{h.Handler.WithAttrs(attrs)}
}

func (h demotingHandler) WithGroup(name string) slog.Handler {
	return demotingHandler{h.Handler.WithGroup(name)}
}

package conn

import (
	"context"
	"log/slog"
)

// activityFailed is the SDK's error-level message for a failed activity attempt. Such failures are
// routine, and are reported in the object's status and Events.
const activityFailed = "Activity error."

// demotingHandler lowers activityFailed to the info level.
type demotingHandler struct{ slog.Handler }

func (c demotingHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == activityFailed {
		if r.Level = slog.LevelInfo; !c.Enabled(ctx, r.Level) {
			return nil
		}
	}
	return c.Handler.Handle(ctx, r)
}

func (c demotingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return demotingHandler{c.Handler.WithAttrs(attrs)}
}

func (c demotingHandler) WithGroup(name string) slog.Handler {
	return demotingHandler{c.Handler.WithGroup(name)}
}

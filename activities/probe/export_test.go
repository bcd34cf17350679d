package probe

import "context"

// FakeTCPCheck replaces the TCP check of e.
func FakeTCPCheck(e *Engine, check func(context.Context, Target) Result) { e.checkTCP = check }

// FakeBytes counts bytes for the probe that has the context ctx.
func FakeBytes(ctx context.Context, n int64) {
	if count, ok := ctx.Value(byteCountKey{}).(*byteCount); ok {
		count.received.Add(n)
	}
}

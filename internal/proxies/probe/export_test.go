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

// Probe probes t once. It differs from the scheduled probes that Engine runs in two ways:
//   - It does not check whether the probe URL works without the proxy, so it returns Dead even if the URL is down.
//   - It returns Blocked in place of ExitUnknown.
func Probe(ctx context.Context, t Target) Result {
	if t.Problem != nil {
		return *t.Problem
	}
	t = t.withSession()

	r := conclude(ctx, t, attemptAll(ctx, t))
	if r.Verdict == ExitUnknown {
		r.Verdict = Blocked
	}

	return r
}

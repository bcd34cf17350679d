package gateway

import "time"

const (
	// smallRecord bounds the records that hold the headers of an HTTP/2 request, and largeRecord is the least size of
	// those of a bulk upload.
	smallRecord = 1 << 10
	largeRecord = 8 << 10
	// maxPreface bounds the record with which an HTTP/2 client opens a connection.
	maxPreface = 130
	// A response of less than maxHeadOnly bytes may be only a head whose body is still being produced. It is taken for
	// complete only after headOnlyQuiet.
	maxHeadOnly   = 2 << 10
	headOnlyQuiet = time.Second
	// unsureIdle is the silence after which a tunnel is idle even if its last response seemed incomplete.
	unsureIdle = 5 * time.Second
)

// requests counts and times the requests in a tunnel. The methods of activity in this file are safe for concurrent use.
type requests struct {
	total int
	// replied is true if the target has sent data since the latest request began. Until it does, further data from an
	// HTTP/1 client belongs to the same request.
	replied bool
	// requestSize is the size of the latest request's first record, and lastSize that of the client's latest record.
	requestSize, lastSize int
	// sent is when the client's latest data was forwarded, and lastReply is when the target's was. received counts the
	// target's bytes in between.
	sent, lastReply time.Time
	received        int
	// uploaded is true if the latest request had a large body, so that its duration says little about the proxy.
	uploaded bool
	// longestWait is the longest silence of the target before or within a response, and longestPause that within one.
	longestWait, longestPause time.Duration
}

// observation is what activity has found in the data of one write.
type observation struct {
	// bytes is how much of the data it covers. requests is how many begin in there, and total how many have so far.
	bytes, requests, total int
	// previousTook is the duration of the request before, or 0 if that is unknown.
	previousTook time.Duration
	// answered means that the target has answered a request, and multiplexed that the tunnel carries HTTP/2.
	answered, multiplexed bool
}

// beginsRequest reports whether a record of the client, which is not a control frame, begins another request. That is
// exact for HTTP/1. An HTTP/2 client usually writes each request's headers as one record, but so it does with a small
// body, which therefore counts too. It requires a.mu.
func (a *activity) beginsRequest(size int) bool {
	switch {
	case !a.multiplexed:
		return a.replied || a.total == 0
	case a.total == 0 || size < smallRecord:
		return true
	}
	return a.replied && min(size, a.lastSize) < largeRecord
}

// forwarded restarts the clock of a request that has waited for its turn.
func (a *activity) forwarded() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sent = a.clock.Now()
}

// responseTook returns the time from the latest request to the end of its response, or 0 if that is unknown.
func (a *activity) responseTook() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.took()
}

func (a *activity) took() time.Duration {
	if a.multiplexed || a.uploaded || a.phase != phaseAnswered {
		return 0
	}
	return max(a.lastReply.Sub(a.sent), 0)
}

// unanswered reports whether the client's latest data has had no response, and for how long.
func (a *activity) unanswered() (waited time.Duration, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// In a WebSocket or on HTTP/2, the client's last message need not be a request.
	return a.clock.Since(a.sent), a.phase == phaseAwaiting && (!a.answered || !a.multiplexed && a.tls && a.requestSize > maxAlert)
}

// silenceAfterResponse returns how long the target must stay silent for its response to count as complete. ok is false
// if more is sure to follow.
func (a *activity) silenceAfterResponse() (silence time.Duration, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.silence(), !a.pinned && a.phase == phaseAnswered && a.down.left+a.down.filled == 0
}

func (a *activity) silence() time.Duration {
	silence := 3 * a.longestPause
	if a.multiplexed { // other streams may still wait
		silence = max(silence, 2*a.longestWait, headOnlyQuiet)
	}
	if a.received < maxHeadOnly {
		silence = max(silence, headOnlyQuiet)
	}
	return silence
}

// requestsSince reports whether a request has begun since an observation, as it can on HTTP/2.
func (a *activity) requestsSince(seen observation) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.total > seen.total
}

// targetSilent reports whether the responses to all forwarded requests appear to be complete.
func (a *activity) targetSilent() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.down.left == 0 && a.clock.Since(a.last) > max(a.silence(), headOnlyQuiet)
}

// idleFor reports whether no request is in progress, and the tunnel has been silent for at least d.
func (a *activity) idleFor(d time.Duration) bool {
	quiet, sure := a.Quiet(a.clock.Now())
	a.mu.Lock()
	defer a.mu.Unlock()
	return quiet >= d && (sure || a.started && !a.requested && a.encrypted || quiet > unsureIdle)
}

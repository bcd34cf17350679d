package pacing

import "time"

// A site may ask for a wait that concerns only some of its pages, such as those of one account, although nothing tells
// their requests apart. A client that cannot wait so long would lose the other pages too. So its untried requests go
// through one at a time, as trials, and one that is served disproves the wait.
//
// A refused trial does not extend the pacer's pause. A site may ask for the same wait however much of it is left, and the
// longer pause would then cost pages.

const (
	// The gap between two trials starts at firstGap, and doubles after every trialsPerGap, up to longestGap. A short row of
	// refused pages is thus soon passed, and a wait that concerns every page is seldom disturbed.
	firstGap     = 10 * time.Millisecond
	longestGap   = 10 * time.Second
	trialsPerGap = 4
	// trialPoll is how often a request checks whether another's trial has ended.
	trialPoll = 50 * time.Millisecond
	// Some sites ban an address for its refusals, so a wait of up to shortWait has only fewTrials.
	shortWait = 2 * time.Minute
	fewTrials = 4
	// A site may also serve a few pages despite its limit. So the wait is believed again after longestRow refusals in a row.
	longestRow = 16
)

// verdict is what requests have shown about a wait.
type verdict int

const (
	believed verdict = iota
	// pagesOnly means that the site has served a trial, and overstated that it has then served a page that was to wait.
	pagesOnly
	overstated
)

// askedWait is the latest long wait that a site has asked for.
type askedWait struct {
	subject streakKey
	length  time.Duration
	until   time.Time
	verdict verdict
	// row counts the pages that were asked to wait since one was served.
	row int
	// trials counts those that were granted, and nextTrial is the earliest time of another.
	trials    int
	nextTrial time.Time
}

// HungUp records that a client has abandoned a request that was held.
func (s *HoldMemory) HungUp(now time.Time) { s.hungUp = now }

// TakeTrial reports whether an untried request may be sent now, although the site has asked for a wait beyond maxWait.
func (s *HoldMemory) TakeTrial(r *ClientRequest, maxWait time.Duration, arrived, now time.Time) bool {
	w := &s.asked

	granted := w.mayTest(r, maxWait) && !s.missedWait(arrived) && !now.Before(w.nextTrial)
	if granted {
		w.trials++
		w.nextTrial = now.Add(max(w.gap(), HoldPrompt)) // the trial's refusal brings this forward
	}

	return granted
}

// UntilTrial returns when an untried request should next call TakeTrial.
func (s *HoldMemory) UntilTrial(r *ClientRequest, maxWait time.Duration, arrived, now time.Time) time.Duration {
	w := &s.asked

	// If no request has taken a trial that was due, the pacer has turns for them.
	if !w.mayTest(r, maxWait) || s.missedWait(arrived) || now.Sub(w.nextTrial) > time.Second {
		return Unbounded
	}

	return max(min(w.nextTrial.Sub(now), w.gap()), trialPoll)
}

// DisproveWait records that a trial was served. It returns the end of the wait, up to which like waits are taken to
// concern only their pages.
func (s *HoldMemory) DisproveWait() time.Time {
	s.asked.verdict = pagesOnly

	return s.asked.until
}

// CredibleWait returns the wait that o asks for, or 0 if the site overstates such waits. The pacer then finds the real limit.
func (s *HoldMemory) CredibleWait(o Refusal) time.Duration {
	if s.asked.verdict == overstated && s.asked.covers(o) {
		return 0
	}

	return o.Wait
}

// missedWait reports whether a request may come from a client that timed out instead of seeing the wait. That client might
// have obeyed it, and some sites restart their wait at an early request.
//
// No request sits out a long wait, so the client has seen that one. Its requests time out while they wait for their trials,
// and without trials they would keep timing out.
func (s *HoldMemory) missedWait(arrived time.Time) bool {
	return s.asked.length <= shortWait && arrived.Sub(s.hungUp) < returnWithin
}

// served applies a response to r. repeated is true if the client has repeated a page that was just refused.
func (w *askedWait) served(r *ClientRequest, repeated bool) {
	w.row = 0

	if w.verdict == pagesOnly && (repeated || w.isLike(r.Refusal)) {
		w.verdict = overstated
	}
}

// record applies a refusal of r. A much shorter wait does not replace one that still lasts.
func (w *askedWait) record(r *ClientRequest, o Refusal) {
	// A short wait has no further trials once one has misled.
	misled := w.verdict == pagesOnly && w.length <= shortWait && w.covers(o)

	switch {
	case misled:
		w.trials = fewTrials
	case w.verdict != believed, o.At.Sub(w.until) > forgetRefusalsAfter:
		w.trials = 0
	}

	if w.isLike(o) || o.Wait > 0 && o.At.After(w.until) {
		*w = askedWait{
			subject: streakKey{r.Key, r.Directory}, length: o.Wait, until: o.At.Add(o.Wait),
			trials: w.trials, nextTrial: o.At.Add(w.gap()),
		}
	}
}

// concernsPage reports whether o asks for a wait like one that a trial has disproved.
func (w *askedWait) concernsPage(o Refusal) bool {
	return w.verdict == pagesOnly && w.covers(o) && w.row <= longestRow
}

func (w *askedWait) covers(o Refusal) bool { return w.isLike(o) && o.At.Before(w.until) }

// isLike allows for a site that counts its wait down.
func (w *askedWait) isLike(o Refusal) bool { return o.Wait > w.length/2 }

func (w *askedWait) mayTest(r *ClientRequest, maxWait time.Duration) bool {
	return w.subject == streakKey{r.Key, r.Directory} && w.length > maxWait && (w.length > shortWait || w.trials < fewTrials)
}

func (w *askedWait) gap() time.Duration {
	return min(firstGap<<min(w.trials/trialsPerGap, 16), longestGap)
}

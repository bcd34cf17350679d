package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// call is one line of the call log: a provider call and its injected fault. The log survives worker restarts,
// so that call numbers continue.
type call struct {
	At       time.Time `json:"at"`
	Instance string    `json:"instance"`
	// Who is the script ID of the instance's Proxy. The ID has the form CASE.OBJECT, so "12.1" is the first Proxy
	// that test case 12 creates. For a List call, both Who and Instance hold the provider's name.
	Who    string `json:"who,omitempty"`
	Method method `json:"method"`
	N      int    `json:"n"`
	Fault  fault  `json:"fault,omitempty"`
	// Delay is how long faultLandsLate delays the call, unless the call's deadline requires a shorter wait.
	// faultSlow uses a quarter of this value. Other faults have no delay.
	Delay time.Duration `json:"delay,omitempty"`
	// Note is the later outcome of a call that is already logged.
	Note string `json:"note,omitempty"`
	// Wrong describes a violated invariant that the worker observed.
	Wrong string `json:"wrong,omitempty"`
	// Unchecked is set if the API server was down during a Create, so that the worker could not check the Proxy's
	// status.instances. It holds the expected entry, which the observer checks for later.
	Unchecked *crawl.InstanceRecord `json:"unchecked,omitempty"`
}

// isFollowUp reports whether c adds information to a call that is already logged.
func (c call) isFollowUp() bool { return c.Note != "" || c.Wrong != "" || c.Unchecked != nil }

// fired reports whether this line shows that its fault took effect, so that each fault is counted once. For most
// faults, that is the call's first line. For faultLandsLate, faultCrash and faultHalted, it is the follow-up line
// that has a Note.
func (c call) fired() bool {
	hasNote := c.Note != ""
	late := c.Fault == faultLandsLate || c.Fault == faultCrash || c.Fault == faultHalted
	return c.Fault != faultNone && c.Wrong == "" && c.Unchecked == nil && hasNote == late
}

// callLog numbers and records the provider calls of each instance.
type callLog struct {
	mu        sync.Mutex
	file      *os.File
	counts    map[string]int
	scriptIDs map[string]string // by instance name
}

// openCallLog opens the log at path for appending, and restores the counts from it.
func openCallLog(path string) (*callLog, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600) // #nosec G304 -- a file of this run
	if err != nil {
		return nil, fmt.Errorf("open the call log: %w", err)
	}
	l := &callLog{file: file, counts: map[string]int{}, scriptIDs: map[string]string{}}
	calls, _, err := readCalls(file)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	for _, c := range calls {
		if !c.isFollowUp() {
			l.count(&c)
		}
	}
	return l, nil
}

// count sets c.N to the number of earlier calls of the same method for the instance. If c.Who is empty, it
// is copied from the instance's previous call.
func (l *callLog) count(c *call) {
	if c.Who == "" {
		c.Who = l.scriptIDs[c.Instance]
	}
	l.scriptIDs[c.Instance] = c.Who
	key := c.Instance + "/" + string(c.Method)
	c.N = l.counts[key]
	l.counts[key]++
}

// begin numbers a call, picks its fault pseudo-randomly from the seed, and logs the call.
func (l *callLog) begin(seed uint64, c call) (call, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.count(&c)
	if c.Who != "" { // the fault depends on the script ID, so a call without an ID gets no fault
		c.Fault = faultOf(seed, c.Who, c.Method, c.N)
	}
	if c.Fault == faultSlow || c.Fault == faultLandsLate {
		c.Delay = delayOf(seed, c.Who, c.Method, c.N)
	}
	return c, l.write(c)
}

// followUp logs further information about a call.
func (l *callLog) followUp(c call) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.write(c)
}

func (l *callLog) write(c call) error {
	c.At = time.Now()
	data, err := json.Marshal(c)
	if err != nil {
		return fmt.Errorf("write the call log: %w", err)
	}
	if _, err := l.file.Write(append(data, '\n')); err != nil {
		return fmt.Errorf("write the call log: %w", err)
	}
	return nil
}

// readCalls returns the complete lines of r and their total size in bytes.
func readCalls(r io.Reader) (calls []call, size int64, err error) {
	lines := bufio.NewReader(r)
	for {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) { // an incomplete line is still being written
			return calls, size, nil
		}
		if err != nil {
			return nil, 0, fmt.Errorf("read the call log: %w", err)
		}
		size += int64(len(line))
		var c call
		if err := json.Unmarshal(bytes.TrimSpace(line), &c); err != nil {
			return nil, 0, fmt.Errorf("read the call log: %w", err)
		}
		calls = append(calls, c)
	}
}

// followCalls tails the call log until ctx is done.
func (o *observer) followCalls(ctx context.Context, path string) error {
	var at int64
	for {
		next, err := o.readCalls(path, at)
		if err != nil {
			return err
		}
		at = next
		if sleep(ctx, 500*time.Millisecond) != nil {
			return nil
		}
	}
}

// readCalls processes the call log from offset at, and returns the next offset.
func (o *observer) readCalls(path string, at int64) (next int64, err error) {
	file, err := os.Open(path)          // #nosec G304 -- a file of this run
	if errors.Is(err, os.ErrNotExist) { // no worker has started yet
		return at, nil
	}
	if err != nil {
		return at, fmt.Errorf("read the call log: %w", err)
	}
	defer func() { _ = file.Close() }() // read-only
	if _, err := file.Seek(at, io.SeekStart); err != nil {
		return at, fmt.Errorf("read the call log: %w", err)
	}
	calls, size, err := readCalls(file)
	if err != nil {
		return at, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, c := range calls {
		o.recordCall(c)
	}
	return at + size, nil
}

// recordCall processes one line of the call log. The caller holds o.mu.
func (o *observer) recordCall(c call) {
	if c.fired() {
		o.faults[c.Fault]++
	}
	if at := c.At.Add(c.Delay); c.Method == methodCreate && c.Fault == faultLandsLate && !c.isFollowUp() && at.After(o.lastCreateDue) {
		o.lastCreateDue = at
	}
	if c.Unchecked != nil {
		o.unchecked = append(o.unchecked, c)
	}
	s := o.byInstance[c.Instance]
	if s == nil {
		return
	}
	if c.Method != methodGet || c.Fault != faultNone {
		o.logf(s, "call    at %s %s %d %s%s%s", c.At.UTC().Format("15:04:05.000"), c.Method, c.N, c.Fault, c.Note, c.Wrong)
	}
	if c.Wrong != "" && !s.abandoned {
		o.fail(&violation{leaked, s.ref.UID, c.Wrong})
	}
}

// awaitDelayedCreates waits until every Create that faultLandsLate delayed has run, or was lost with its
// worker. The final check then sees any instance that such a call leaked.
func (o *observer) awaitDelayedCreates(ctx context.Context) error {
	o.mu.Lock()
	remaining := time.Until(o.lastCreateDue.Add(delayedCreateSlack))
	o.mu.Unlock()
	return sleep(ctx, max(0, remaining))
}

// delayedCreateSlack allows for the duration of a delayed Create and the delay in reading the call log.
const delayedCreateSlack = 3 * time.Second

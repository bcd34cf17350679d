package main

import (
	"context"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"example.com/fairlead/bench/internal/harness"
)

const (
	// eraFaults is the number of injected faults in one period of the test, called an era.
	//
	// Each era has fresh proxies, to keep the linearizability check fast. Every fault leaves operations with unknown
	// outcomes, and the cost of the check grows exponentially with the number of such operations on one proxy.
	eraFaults = 5
	// eraProxies is the number of proxies in an era. The constant `recorders` is the number of clients that use
	// them.
	eraProxies = 3
	recorders  = 5
	// longTTL, in seconds, ensures that no recorded lease expires.
	longTTL = 3600
	// checkTimeout bounds the linearizability check of one proxy.
	checkTimeout = 2 * time.Minute
)

// history holds the operations of all recorders. It is safe for concurrent use.
type history struct {
	mu  sync.Mutex
	era int
	ops []porcupine.Operation
	// ids holds the latest lease IDs of each proxy, for recorders to choose from.
	ids map[string][]string
}

func newHistory() *history { return &history{ids: map[string][]string{}} }

func (h *history) add(client int, i input, o output, s span) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, porcupine.Operation{ClientId: client, Input: i, Output: o, Call: int64(s.sent), Return: int64(s.got)})
	const most = 3
	if o.id != "" && !slices.Contains(h.ids[i.proxy], o.id) {
		h.ids[i.proxy] = append(h.ids[i.proxy], o.id)
		h.ids[i.proxy] = h.ids[i.proxy][max(0, len(h.ids[i.proxy])-most):]
	}
}

func (h *history) currentEra() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.era
}

// anyID returns one of a proxy's latest lease IDs, or "" if it has none.
func (h *history) anyID(proxy string, d *harness.Dice) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	ids := h.ids[proxy]
	if len(ids) == 0 {
		return ""
	}
	return ids[d.Below(len(ids))]
}

// nextEra moves the recorders to the next set of proxies.
func (h *history) nextEra() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.era++
}

// check verifies that each proxy's history is linearizable. For a history that is not, it writes an HTML
// visualization into dir. undecided counts the proxies whose check timed out.
func (h *history) check(dir string, within time.Duration) (operations, undecided int, v *violation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, ops := range partition(h.ops) {
		i, _ := ops[0].Input.(input)
		switch porcupine.CheckOperationsTimeout(fleetModel(), ops, within) {
		case porcupine.Illegal:
			return len(h.ops), undecided, violated(notLinearizable, "the %d recorded operations on %s have no valid order: %s", len(ops), i.proxy, visualize(ops, filepath.Join(dir, i.proxy+".html")))
		case porcupine.Unknown:
			undecided++
		}
	}
	return len(h.ops), undecided, nil
}

// visualize writes an HTML view of the operations and returns a message that names it.
func visualize(ops []porcupine.Operation, page string) string {
	_, info := porcupine.CheckOperationsVerbose(fleetModel(), ops, checkTimeout)
	if err := porcupine.VisualizePath(fleetModel(), info, page); err != nil {
		return err.Error()
	}
	return "see " + page
}

// recorder is a client whose operations are recorded for the linearizability check. Of each lease, it remembers
// only the ID.
type recorder struct {
	*caller
	*phase

	number int
	dice   *harness.Dice
}

func (p *phase) newRecorder(i int) *recorder {
	return &recorder{caller: p.newCaller(nameRecorder), phase: p, number: i, dice: harness.NewDice(p.seed, p.name, "recorder", i)}
}

var operations = []struct {
	weight int
	op     opKind
}{{40, opAcquire}, {30, opRelease}, {20, opRenew}, {10, opList}}

// work performs and records random operations until ctx is done.
func (c *recorder) work(ctx context.Context) *violation {
	for sleep(ctx, c.dice.Between(5*time.Millisecond, 60*time.Millisecond)) == nil {
		i := input{proxy: recordedProxy(c.history.currentEra(), c.dice.Below(eraProxies))}
		i.op = operations[c.dice.Side(len(operations), func(i int) int { return operations[i].weight })].op
		if i.op == opRelease || i.op == opRenew {
			if i.id = c.history.anyID(i.proxy, c.dice); i.id == "" {
				continue
			}
		}
		r := c.send(ctx, c.request(i))
		o, wrong := outcome(i, r)
		switch {
		case wrong != nil && ctx.Err() == nil:
			return wrong
		case r.noEffect, o.unknown && (i.op == opRenew || i.op == opList):
			continue // the operation cannot have changed the state
		}
		c.history.add(c.number, i, o, r.span)
	}
	return nil
}

func (c *recorder) request(i input) request {
	switch i.op {
	case opAcquire:
		return acquireRequest(acquireBody{Selector: map[string]string{attrOnly: i.proxy}, TTLSeconds: longTTL}, "")
	case opRelease:
		return request{method: http.MethodDelete, path: "/v1/leases/" + i.id}
	case opRenew:
		return request{method: http.MethodPost, path: "/v1/leases/" + i.id + "/renew", body: renewBody{}}
	}
	return request{method: http.MethodGet, path: "/v1/leases"}
}

// outcome converts a reply to the model's output.
func outcome(i input, r reply) (output, *violation) {
	if !r.known() {
		return output{unknown: true}, nil
	}
	switch i.op {
	case opAcquire:
		var one leaseResponse
		if r.is(http.StatusCreated) && r.decode(&one) == nil && one.Proxy.Name == i.proxy {
			return output{id: one.LeaseID}, nil
		}
	case opList:
		if r.is(http.StatusOK) {
			return listOutput(i.proxy, r)
		}
	}
	for _, a := range plainResponses {
		if a.op == i.op && a.status == r.status && a.code == r.code {
			return output{alive: a.alive}, nil
		}
	}
	return output{}, violated(otherViolation, "%s of %s returned %s", i.op, i.proxy, r)
}

// plainResponses lists the expected responses whose body the model does not need.
var plainResponses = []struct {
	op     opKind
	status int
	code   string
	alive  bool
}{
	{opAcquire, http.StatusConflict, "no_match", false},
	{opRelease, http.StatusNoContent, "", false},
	{opRenew, http.StatusOK, "", true},
	{opRenew, http.StatusNotFound, "unknown_lease", false},
}

func listOutput(proxy string, r reply) (o output, v *violation) {
	var all listResponse
	if err := r.decode(&all); err != nil {
		return o, violated(otherViolation, "listing leases returned %s", r)
	}
	for _, l := range all.Leases {
		if l.Proxy.Name != proxy {
			continue
		}
		if o.id != "" {
			return o, violated(grantedTwice, "%s allows one lease, but %s and %s are listed: %s", proxy, o.id, l.LeaseID, r)
		}
		o.id = l.LeaseID
	}
	return o, nil
}

package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// timedOp is an operation on one proxy, with its call and return times.
type timedOp struct {
	sent, got time.Duration
	input     input
	output    output
}

func acquired(id string) (input, output)        { return input{"p", opAcquire, ""}, output{id: id} }
func released(id string) (input, output)        { return input{"p", opRelease, id}, output{} }
func listedAs(id string) (input, output)        { return input{"p", opList, ""}, output{id: id} }
func renewalRejected(id string) (input, output) { return input{"p", opRenew, id}, output{} }
func renewed(id string) (input, output)         { return input{"p", opRenew, id}, output{alive: true} }

func lost(i input, _ output) (input, output) { return i, output{unknown: true} }

func at(sent, got time.Duration) func(input, output) timedOp {
	return func(i input, o output) timedOp {
		if o.unknown {
			return timedOp{sent * ms, never, i, o}
		}
		return timedOp{sent * ms, got * ms, i, o}
	}
}

func TestLinearizabilityCheck(t *testing.T) {
	for _, tt := range []struct {
		name string
		ops  []timedOp
		want verdict
	}{
		{"one after the other", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(renewed("a")), at(4, 5)(released("a")), at(6, 7)(acquired("b"))}, ""},
		{"refused while it is held", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(acquired("")), at(4, 5)(released("a"))}, ""},
		{"refused while it is free", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(released("a")), at(4, 5)(acquired(""))}, notLinearizable},
		{"refused concurrently with the release", []timedOp{at(0, 1)(acquired("a")), at(2, 5)(released("a")), at(4, 6)(acquired(""))}, ""},
		{"granted twice", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(acquired("b"))}, notLinearizable},
		{"granted twice at the same time", []timedOp{at(0, 3)(acquired("a")), at(1, 2)(acquired("b"))}, notLinearizable},
		{"a lease that is lost", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(renewalRejected("a"))}, notLinearizable},
		{"a lease that is not listed", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(listedAs(""))}, notLinearizable},
		{"a lease that comes back", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(released("a")), at(4, 5)(renewed("a"))}, notLinearizable},
		{"an unanswered acquire that took effect", []timedOp{at(0, 1)(lost(acquired(""))), at(2, 3)(acquired("")), at(4, 5)(listedAs("a")), at(6, 7)(released("a")), at(8, 9)(acquired("b"))}, ""},
		{"an unanswered acquire without effect", []timedOp{at(0, 1)(lost(acquired(""))), at(2, 3)(acquired("b"))}, ""},
		{"an unanswered acquire that took effect late", []timedOp{at(0, 1)(lost(acquired(""))), at(2, 3)(acquired("b")), at(4, 5)(released("b")), at(6, 7)(listedAs("a"))}, ""},
		{"an unanswered acquire that took effect twice", []timedOp{at(0, 1)(lost(acquired(""))), at(2, 3)(listedAs("a")), at(4, 5)(released("a")), at(6, 7)(listedAs("b"))}, notLinearizable},
		{"an unanswered acquire that was undone", []timedOp{at(0, 1)(lost(acquired(""))), at(2, 3)(acquired("")), at(4, 5)(acquired("b"))}, ""},
		{"an unanswered acquire that was listed and undone", []timedOp{at(0, 1)(lost(acquired(""))), at(2, 3)(listedAs("a")), at(4, 5)(listedAs(""))}, ""},
		{"an undone acquire that comes back", []timedOp{at(0, 1)(lost(acquired(""))), at(2, 3)(listedAs("a")), at(4, 5)(listedAs("")), at(6, 7)(acquired(""))}, notLinearizable},
		{"a lease that is lost beside an unanswered acquire", []timedOp{at(0, 1)(lost(acquired(""))), at(2, 3)(acquired("a")), at(4, 5)(listedAs(""))}, notLinearizable},
		{"an unanswered release that took effect", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(lost(released("a"))), at(4, 5)(acquired("b"))}, ""},
		{"an unanswered release without effect", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(lost(released("a"))), at(4, 5)(renewed("a"))}, ""},
		{"an unanswered release that was undone", []timedOp{at(0, 1)(acquired("a")), at(2, 3)(lost(released("a"))), at(4, 5)(listedAs("")), at(6, 7)(renewed("a"))}, notLinearizable},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHistory()
			for i, op := range tt.ops {
				h.add(i, op.input, op.output, span{op.sent, op.got})
			}
			n, undecided, v := h.check(t.TempDir(), checkTimeout)
			if verdictOf(v) != tt.want || n != len(tt.ops) || undecided != 0 {
				t.Errorf("of %d operations found %v, %d proxies undecided, want %q of %d", n, v, undecided, tt.want, len(tt.ops))
			}
		})
	}
}

func TestCheckTimeoutIsNotAViolation(t *testing.T) {
	h := newHistory()
	for i := range 60 { // each may have taken effect at any time, or not at all
		in, out := lost(acquired(""))
		if i%2 == 1 {
			in, out = lost(released(fmt.Sprint(i)))
		}
		h.add(i, in, out, span{0, never})
	}
	for i := range 60 {
		in, out := listedAs(fmt.Sprint(i))
		h.add(60, in, out, span{time.Duration(2*i+1) * ms, time.Duration(2*i+2) * ms})
	}
	if _, undecided, v := h.check(t.TempDir(), ms); undecided != 1 || v != nil {
		t.Errorf("%d proxies are undecided, and %v", undecided, v)
	}
}

func TestHistoryIsPartitionedByProxy(t *testing.T) {
	h := newHistory()
	for i, proxy := range []string{"a", "b", "a"} {
		h.add(i, input{proxy, opList, ""}, output{}, span{0, ms})
	}
	parts := partition(h.ops)
	var got []int
	for _, p := range parts {
		got = append(got, len(p))
	}
	if diff := cmp.Diff([]int{2, 1}, got); diff != "" {
		t.Errorf("the parts have other sizes (-want +got):\n%s", diff)
	}
}

func TestReplyIsConvertedToModelOutput(t *testing.T) {
	answer := func(status int, body string) reply { return answered(span{0, ms}, status, nil, []byte(body)) }
	const both = `{"leases": [{"leaseID": "a", "proxy": {"name": "p"}}, {"leaseID": "b", "proxy": {"name": "q"}}]}`
	const twice = `{"leases": [{"leaseID": "a", "proxy": {"name": "p"}}, {"leaseID": "b", "proxy": {"name": "p"}}]}`
	for _, tt := range []struct {
		name  string
		op    opKind
		reply reply
		want  output
		wrong verdict
	}{
		{"a grant", opAcquire, answer(201, `{"leaseID": "a", "proxy": {"name": "p"}}`), output{id: "a"}, ""},
		{"a grant of another proxy", opAcquire, answer(201, `{"leaseID": "a", "proxy": {"name": "q"}}`), output{}, otherViolation},
		{"a refusal", opAcquire, answer(409, `{"error": "no_match"}`), output{}, ""},
		{"a refusal of the request", opAcquire, answer(400, `{"error": "invalid_body"}`), output{}, otherViolation},
		{"a release", opRelease, answer(204, ``), output{}, ""},
		{"a renewal", opRenew, answer(200, `{}`), output{alive: true}, ""},
		{"a renewal of nothing", opRenew, answer(404, `{"error": "unknown_lease"}`), output{}, ""},
		{"a renewal that reports an impossible expiry", opRenew, answer(410, `{"error": "lease_expired"}`), output{}, otherViolation},
		{"a list", opList, answer(200, both), output{id: "a"}, ""},
		{"a list with two", opList, answer(200, twice), output{}, grantedTwice},
		{"an unknown outcome", opAcquire, answer(503, `{"error": "leader_lost"}`), output{unknown: true}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, v := outcome(input{proxy: "p", op: tt.op, id: "a"}, tt.reply)
			if verdictOf(v) != tt.wrong || v == nil && got != tt.want {
				t.Errorf("recorded %+v, %v, want %+v, %q", got, v, tt.want, tt.wrong)
			}
		})
	}
}

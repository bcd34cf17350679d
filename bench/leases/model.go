package main

import (
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
)

// opKind is the type of a recorded operation.
type opKind string

const (
	opAcquire opKind = "acquire"
	opRelease opKind = "release"
	opRenew   opKind = "renew"
	opList    opKind = "list"
)

// input is the input of a recorded operation. id is the lease to release or renew.
type input struct {
	proxy string
	op    opKind
	id    string
}

// output is the result of a recorded operation.
type output struct {
	// unknown is true if the operation may or may not have taken effect.
	unknown bool
	// id is the granted or listed lease, or empty.
	id string
	// alive is true if a renewal found the lease.
	alive bool
}

// holder is the state of a proxy with a capacity of one. The zero value is a free proxy.
type holder struct {
	// id is that of its lease.
	id string
	// unanswered is true if the response that granted the lease was lost. The API undoes such a grant if it notices that
	// the client has disconnected.
	unanswered bool
}

// unknownHolder is the state of a proxy whose lease ID is unknown, because the response that granted the lease
// was lost.
var unknownHolder = holder{id: "?", unanswered: true}

// fleetModel is the sequential specification that the linearizability check compares the recorded operations
// against. It assumes that each proxy has a capacity of one and that leases never expire. Each proxy's operations
// are checked separately.
func fleetModel() porcupine.Model {
	return (&porcupine.NondeterministicModel{
		Partition: partition,
		Init:      func() []any { return []any{holder{}} },
		Step: func(state, in, out any) []any {
			held, _ := state.(holder)
			i, _ := in.(input)
			o, _ := out.(output)

			next := step(held, i, o)
			if held.unanswered {
				next = append(next, step(holder{}, i, o)...)
			}

			return next
		},
		DescribeOperation: func(in, out any) string { return fmt.Sprintf("%+v -> %+v", in, out) },
	}).ToModel()
}

// step returns the possible next states, or none if the output is impossible.
func step(held holder, i input, o output) []any {
	switch i.op {
	case opAcquire:
		return stepAcquire(held, o)
	case opRelease:
		return stepRelease(held, i, o)
	case opRenew:
		return when(o.alive == (held.id == i.id), held)
	case opList:
		if held == unknownHolder && o.id != "" {
			return []any{holder{id: o.id, unanswered: true}} // the list reveals the ID
		}
		return when(held.id == o.id, held)
	}
	return nil
}

func stepAcquire(held holder, o output) []any {
	switch {
	case o.unknown && held.id == "":
		return []any{held, unknownHolder}
	case o.unknown:
		return []any{held}
	case o.id == "":
		return when(held.id != "", held)
	}

	return when(held.id == "", holder{id: o.id})
}

func stepRelease(held holder, i input, o output) []any {
	switch {
	case held.id != i.id:
		return []any{held}
	case o.unknown:
		return []any{held, holder{}}
	}

	return []any{holder{}}
}

func when(ok bool, next holder) []any {
	if !ok {
		return nil
	}
	return []any{next}
}

func partition(history []porcupine.Operation) [][]porcupine.Operation {
	byProxy := map[string][]porcupine.Operation{}
	var proxies []string
	for _, op := range history {
		i, _ := op.Input.(input)
		if byProxy[i.proxy] == nil {
			proxies = append(proxies, i.proxy)
		}
		byProxy[i.proxy] = append(byProxy[i.proxy], op)
	}
	slices.Sort(proxies)
	parts := make([][]porcupine.Operation, len(proxies))
	for i, p := range proxies {
		parts[i] = byProxy[p]
	}
	return parts
}

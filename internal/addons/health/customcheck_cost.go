package health

import (
	"errors"
	"slices"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
)

const (
	// costLimit is the limit that Kubernetes sets for one expression. A unit is one operation, or bytesPerUnit of its
	// operands.
	costLimit    = 1_000_000
	bytesPerUnit = 10
	// maxBytes bounds the result of one call.
	maxBytes = 32 << 20
)

var errTooCostly = errors.New("it exceeds the cost limit")

// costBySize charges a call for its operands. Without types, CEL would charge one unit whatever their size.
type costBySize struct{}

// CallCost implements interpreter.ActualCostEstimator.
func (costBySize) CallCost(_, _ string, args []ref.Val, _ ref.Val) *uint64 {
	cost := uint64(1)
	for _, arg := range args {
		// The macros map and filter pass their result so far with each element.
		if _, accumulates := arg.(traits.MutableLister); !accumulates {
			cost += size(arg) / bytesPerUnit
		}
	}
	return &cost
}

// limitGrowth guards the functions whose result can be as large as the product of their operands. A call is charged
// only after it returns, which is too late for the worker's memory.
func limitGrowth(step interpreter.InterpretableV2) (interpreter.InterpretableV2, error) {
	if call, ok := step.(interpreter.InterpretableCall); ok && slices.Contains([]string{"replace", "join", "format"}, call.Function()) {
		return limitedCall{call}, nil
	}
	return step, nil
}

type limitedCall struct{ interpreter.InterpretableCall }

// Exec implements interpreter.InterpretableV2.
func (c limitedCall) Exec(frame *interpreter.ExecutionFrame) ref.Val {
	product := uint64(1)
	for _, arg := range c.Args() {
		product *= size(arg.Exec(frame))
		if product > maxBytes {
			return types.WrapErr(errTooCostly)
		}
	}
	return c.InterpretableCall.Exec(frame)
}

// size estimates the bytes of a value, from 1 to about maxBytes.
func size(value ref.Val) uint64 {
	total := uint64(1)
	switch v := value.(type) {
	case types.String:
		total += uint64(len(v))
	case types.Bytes:
		total += uint64(len(v))
	case *types.Optional:
		if v.HasValue() {
			total += size(v.GetValue())
		}
	case traits.Iterable:
		for all := v.Iterator(); total <= maxBytes && all.HasNext() == types.True; {
			element := all.Next()
			total += bytesPerUnit + size(element)
			if fields, ok := v.(traits.Mapper); ok {
				total += size(fields.Get(element))
			}
		}
	}
	return total
}

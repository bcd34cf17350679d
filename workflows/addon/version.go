package addon

import (
	"encoding/json"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/workflows/addon/internal/legacy"
	"example.com/fairlead/workflows/internal/operation"
)

// Version is the plan version of new runs: the version of the workflow logic that they follow and replay with.
// An idle run moves up to it when it wakes. The package internal/legacy runs the versions up to 9.
const Version = 10

func isLegacy(in Input) bool { return in.Version <= legacy.Version }

func legacyWorkflow(ctx workflow.Context, in Input) error {
	return legacy.Workflow(ctx, convert[legacy.Input](in))
}

func legacyOperation(ctx workflow.Context, in operation.Handover[handover]) (operation.Handover[handover], error) {
	out, err := legacy.Operation(ctx, convert[operation.Handover[legacy.Handover]](in))

	return convert[operation.Handover[handover]](out), err
}

// convert copies between a type of this package and its counterpart in legacy. Both describe the same JSON in a
// workflow's history, so the conversion cannot fail.
//
//workflowcheck:ignore the types have no maps, and the encoder's caches do not affect its output
func convert[To, From any](from From) (to To) {
	data, _ := json.Marshal(from)
	_ = json.Unmarshal(data, &to)

	return to
}

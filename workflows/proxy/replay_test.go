package proxy

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"

	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
	"google.golang.org/protobuf/proto"

	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
)

// recordings are histories recorded with real servers and providers. `make record` writes new ones.
var recordings = historytest.Recordings{Dir: "../testdata/proxy", Register: func(w worker.WorkflowRegistry) {
	w.RegisterWorkflowWithOptions(Workflow, workflow.RegisterOptions{Name: wire.WorkflowProxy})
	registerOperations(w)
}}

// registerOperations registers the same functions as the worker.
func registerOperations(w interface {
	RegisterWorkflowWithOptions(fn any, options workflow.RegisterOptions)
}) {
	w.RegisterWorkflowWithOptions(CreateProxy, workflow.RegisterOptions{Name: wire.WorkflowProxyCreate})
	w.RegisterWorkflowWithOptions(ReplaceProxy, workflow.RegisterOptions{Name: wire.WorkflowProxyReplace})
	w.RegisterWorkflowWithOptions(DeleteProxy, workflow.RegisterOptions{Name: wire.WorkflowProxyDelete})
}

func TestReplay(t *testing.T) { recordings.ReplayAll(t) }

// Without a recorded history for a phase or reason, a change could break its replay unnoticed.
func TestRecordingsHaveEveryPhaseAndReason(t *testing.T) {
	var all []byte
	// The history lacks the input of a local activity, but its summary has the phase and the reason.
	summarized := map[string]bool{}

	recordings.Each(t, fmt.Sprintf("v%d-", Version), func(_ string, h *historypb.History) {
		data, err := proto.Marshal(h)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, data...)
		for _, summary := range historytest.Summaries(h) {
			if status, ok := strings.CutPrefix(summary, "status "); ok {
				phase, reason, _ := strings.Cut(strings.TrimSuffix(status, ")"), " (")
				summarized["phase "+phase], summarized["reason "+cmp.Or(reason, phase)] = true, true
			}
		}
	})

	for kind, words := range phasesAndReasons(t) {
		for _, word := range words {
			if !summarized[kind+" "+word] && !bytes.Contains(all, []byte(`"`+kind+`":"`+word+`"`)) {
				t.Errorf("no recording has a status with %s %s", kind, word)
			}
		}
	}
}

// phasesAndReasons returns the phases and reasons that temporal/wire declares, under the keys "phase" and
// "reason".
func phasesAndReasons(t *testing.T) map[string][]string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "../../temporal/wire/status.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	words := map[string][]string{}
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 {
			return true
		}
		value, ok := spec.Values[0].(*ast.BasicLit)
		if !ok {
			return true
		}
		for prefix, kind := range map[string]string{"Phase": "phase", "Reason": "reason"} {
			if strings.HasPrefix(spec.Names[0].Name, prefix) {
				words[kind] = append(words[kind], strings.Trim(value.Value, `"`))
			}
		}
		return true
	})
	if len(words["phase"]) < 9 || len(words["reason"]) < 15 {
		t.Fatalf("only %v were found", words)
	}
	return words
}

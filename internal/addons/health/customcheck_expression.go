package health

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/ext"
	"cel.dev/cel-go/interpreter"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// timeout stops an expression whose work the cost limit underestimates.
const timeout = 5 * time.Second

// environment has the libraries and options of Flux's runtime/cel.
var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(cel.DefaultUTCTimeZone(true), cel.CrossTypeNumericComparisons(true), cel.OptionalTypes(),
		ext.Strings(), ext.Sets(), ext.Encoders())
})

// expression is a CEL expression whose variables are the top-level fields of an object.
type expression struct {
	text    string
	program cel.Program
}

// parse does not check types, because the fields of an object are known only when it is read.
func parse(text string) (*expression, error) {
	env, err := environment()
	if err != nil {
		return nil, err
	}
	parsed, issues := env.Parse(text)
	if issues.Err() != nil {
		first := issues.Errors()[0]
		return nil, fmt.Errorf("line %d, column %d: %s", max(first.Location.Line(), 1), max(first.Location.Column()+1, 1), first.Message)
	}
	for _, call := range ast.MatchDescendants(ast.NavigateAST(parsed.NativeRep()), ast.KindMatcher(ast.CallKind)) {
		if !isKnown(env, call.AsCall()) {
			return nil, fmt.Errorf("there is no function %s", call.AsCall().FunctionName())
		}
	}
	program, err := env.Program(parsed, cel.EvalOptions(cel.OptOptimize), cel.InterruptCheckFrequency(100),
		cel.CostTracking(costBySize{}), cel.CostLimit(costLimit), cel.CustomDecoratorV2(limitGrowth))
	return &expression{text, program}, err
}

// isKnown reports whether a function exists. The parser reads base64.decode(x) as a method of a variable.
func isKnown(env *cel.Env, call ast.CallExpr) bool {
	return env.HasFunction(call.FunctionName()) ||
		call.IsMemberFunction() && env.HasFunction(call.Target().AsIdent()+"."+call.FunctionName())
}

func (e *expression) evaluate(ctx context.Context, live *unstructured.Unstructured) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	value, _, err := e.program.ContextEval(ctx, live.Object)
	if err != nil {
		return false, e.explain(err, live)
	}
	result, ok := value.(types.Bool)
	if !ok {
		return false, fmt.Errorf("its result has type %s, not bool", value.Type().TypeName())
	}
	return bool(result), nil
}

// explain returns the error to show. CEL's errors quote operands, and an expression can transform those until
// masking no longer recognizes them, so for a Secret only the expression's own words are shown.
func (e *expression) explain(err error, live *unstructured.Unstructured) error {
	if errors.As(err, new(interpreter.EvalCancelledError)) || errors.Is(err, errTooCostly) {
		return errTooCostly
	}
	for _, prefix := range []string{"no such key: ", "no such attribute(s): "} {
		if name, missing := strings.CutPrefix(err.Error(), prefix); missing && strings.Contains(e.text, name) {
			return fmt.Errorf("the field %s is missing", name)
		}
	}
	if live.GetAPIVersion() == "v1" && live.GetKind() == "Secret" {
		return errors.New("the cause is hidden, because it may quote the Secret")
	}
	return err
}

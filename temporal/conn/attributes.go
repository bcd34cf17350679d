package conn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/operatorservice/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"

	"example.com/fairlead/temporal/wire"
)

// errWrongType reports a search attribute that exists with a conflicting type.
var errWrongType = errors.New("remove it, or use another namespace (--temporal-namespace)")

type attributeTypes = map[string]enumspb.IndexedValueType

// attributes tracks whether a namespace has Fairlead's search attributes. Temporal rejects
// workflows that use an unregistered attribute.
type attributes struct {
	client    client.Client
	namespace string
	log       *slog.Logger

	mu        sync.Mutex
	checked   time.Time
	available bool
}

// ensure registers missing attributes and reports whether all are available. It reuses a
// result that is younger than maxAge.
func (a *attributes) ensure(ctx context.Context, maxAge time.Duration) (bool, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.checked) < maxAge {
		return a.available, nil
	}
	var missing attributeTypes
	err := a.register(ctx)
	if refusal := err; rejected(refusal) {
		missing, err = a.findMissing(ctx)
		if len(missing) > 0 && (a.available || a.checked.IsZero()) {
			a.warn(missing, refusal)
		}
	}
	if err != nil {
		return false, err
	}
	a.checked, a.available = time.Now(), len(missing) == 0
	return a.available, nil
}

func (a *attributes) register(ctx context.Context) error {
	operator := a.client.OperatorService()
	have, err := operator.ListSearchAttributes(ctx, &operatorservice.ListSearchAttributesRequest{Namespace: a.namespace})
	if err != nil {
		return fmt.Errorf("list the search attributes of Temporal namespace %s: %w", a.namespace, err)
	}
	missing := attributeTypes{}
	for _, key := range wire.SearchAttributes() {
		name, want := key.GetName(), key.GetValueType()
		switch got, ok := have.CustomAttributes[name]; {
		case !ok:
			missing[name] = want
		case got != want:
			return fmt.Errorf("search attribute %s of Temporal namespace %s has type %s, Fairlead needs %s: %w", name, a.namespace, got, want, errWrongType)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	_, err = operator.AddSearchAttributes(ctx, &operatorservice.AddSearchAttributesRequest{Namespace: a.namespace, SearchAttributes: missing})
	if err != nil && !is[*serviceerror.AlreadyExists](err) { // another replica may have added them
		return fmt.Errorf("add search attributes to Temporal namespace %s: %w", a.namespace, err)
	}
	return nil
}

// findMissing returns the search attributes that are not registered. It avoids the operator service, to which
// Temporal Cloud denies access. Instead it runs a visibility query for each attribute, which the server rejects
// if the attribute is not registered.
func (a *attributes) findMissing(ctx context.Context) (attributeTypes, error) {
	missing := attributeTypes{}
	for _, key := range wire.SearchAttributes() {
		_, err := a.client.ListWorkflow(ctx, &workflowservice.ListWorkflowExecutionsRequest{PageSize: 1, Query: key.GetName() + " IS NOT NULL"})
		if is[*serviceerror.InvalidArgument](err) {
			missing[key.GetName()] = key.GetValueType()
		} else if err != nil {
			return nil, fmt.Errorf("list workflows in Temporal namespace %s: %w", a.namespace, err)
		}
	}
	return missing, nil
}

func (a *attributes) warn(missing attributeTypes, cause error) {
	selfHosted := []string{"temporal operator search-attribute create --namespace", a.namespace}
	cloud := []string{"tcld namespace search-attributes add --namespace", a.namespace}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		selfHosted = append(selfHosted, "--name", name, "--type", missing[name].String())
		cloud = append(cloud, "--search-attribute", name+"="+missing[name].String())
	}
	a.log.Warn("cannot register search attributes; running without them, so workflows cannot be filtered by phase or name",
		"command", strings.Join(selfHosted, " "), "cloudCommand", strings.Join(cloud, " "), "error", cause)
}

// rejected reports whether the server refused a request for a reason that retrying will not fix.
func rejected(err error) bool {
	return is[*serviceerror.InvalidArgument](err) || is[*serviceerror.PermissionDenied](err) || is[*serviceerror.Unimplemented](err)
}

func is[E error](err error) bool {
	var target E
	return errors.As(err, &target)
}

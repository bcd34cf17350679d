// Package temporalui builds links to the Temporal UI.
package temporalui

import (
	"net/url"
	"path"
	"slices"
	"strings"

	"example.com/fairlead/temporal/wire"
)

// AnnotationWorkflow holds the workflow ID of the operation that an Event is about.
const AnnotationWorkflow = "fairlead.rendimiento.ai/workflow"

// UI is the Temporal UI of one namespace. Without a URL, every link is "".
type UI struct{ URL, Namespace string }

// Workflow links a run, or the workflow's newest run if runID is empty. It returns "" without an id.
func (u UI) Workflow(id, runID string) string {
	if id == "" {
		return ""
	}

	// Name no tab. The UI then opens its timeline of the steps, which older versions do not have as a tab.
	return u.page(strings.TrimSuffix("workflows/"+url.PathEscape(id)+"/"+url.PathEscape(runID), "/"))
}

// Schedule links a Schedule.
func (u UI) Schedule(id string) string { return u.page("schedules/" + url.PathEscape(id)) }

// Operations links the list of all operations, with one row for each. Its query needs no custom search attribute.
func (u UI) Operations() string {
	// Without the spaces around !=, UI 2.49 takes the operator for a part of the attribute's name.
	return u.list(anyOf("WorkflowType", operationTypes()) + ` AND ExecutionStatus != "ContinuedAsNew"`)
}

// WaitingPlans links the list of the workflows of the add-ons whose plans wait, which take the sync signal. Temporal rejects
// a query with an unregistered search attribute. So unless the namespace is known to have Fairlead's, the list has the
// workflows of all add-ons.
func (u UI) WaitingPlans(hasSearchAttributes bool) string {
	query := `WorkflowType="` + wire.WorkflowAddon + `" AND ExecutionStatus="Running"`
	if hasSearchAttributes {
		query += " AND " + anyOf(wire.KeyAddonPhase.GetName(), []string{wire.AddonOutOfSync, wire.AddonPending, wire.AddonBlocked})
	}

	return u.list(query)
}

// OperationTypes returns the workflow types of operations, as a list in a visibility query.
func OperationTypes() string { return List(operationTypes()) }

// List returns values, such as workflow types, as a list in a visibility query. A link must use anyOf instead.
func List(types []string) string { return `("` + strings.Join(types, `","`) + `")` }

// OperationIf returns id if it is a wire.OperationID with the given verb, such as "delete", and otherwise "".
// status.operation outlasts its operation, so it may name one that is unrelated to a later change.
func OperationIf(id, verb string) string {
	if path.Base(path.Dir(id)) != verb {
		return ""
	}

	return id
}

func operationTypes() []string { return slices.Concat(wire.AddonOperations(), wire.ProxyOperations()) }

// anyOf returns a condition that an attribute has one of the values. To add a filter, the UI parses the query and writes it
// again. Only conditions joined by AND survive that, each a comparison or a group like this one: no IN, and no nested group.
func anyOf(attribute string, values []string) string {
	return "(" + attribute + `="` + strings.Join(values, `" OR `+attribute+`="`) + `")`
}

func (u UI) list(query string) string { return u.page("workflows?query=" + url.QueryEscape(query)) }

func (u UI) page(relative string) string {
	if u.URL == "" {
		return ""
	}

	return strings.TrimRight(u.URL, "/") + "/namespaces/" + url.PathEscape(u.Namespace) + "/" + relative
}

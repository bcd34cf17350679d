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
func (u UI) Operations() string { return u.list(operationsQuery()) }

// OperationsAndPlans is like Operations, but also lists the workflows of the add-ons whose plans wait, which take the sync
// signal. Temporal rejects a query with an unregistered search attribute. So unless the namespace is known to have
// Fairlead's, the list has the workflows of all add-ons.
func (u UI) OperationsAndPlans(hasSearchAttributes bool) string {
	addons := `WorkflowType="` + wire.WorkflowAddon + `" AND ExecutionStatus="Running"`
	if hasSearchAttributes {
		addons += " AND " + wire.KeyAddonPhase.GetName() + " IN " + List([]string{wire.AddonOutOfSync, wire.AddonPending, wire.AddonBlocked})
	}

	return u.list("(" + operationsQuery() + ") OR (" + addons + ")")
}

// OperationTypes returns the workflow types of operations, as a list in a visibility query.
func OperationTypes() string {
	return List(slices.Concat(wire.AddonOperations(), wire.ProxyOperations()))
}

// List returns values, such as workflow types, as a list in a visibility query.
func List(types []string) string { return `("` + strings.Join(types, `","`) + `")` }

// OperationIf returns id if it is a wire.OperationID with the given verb, such as "delete", and otherwise "".
// status.operation outlasts its operation, so it may name one that is unrelated to a later change.
func OperationIf(id, verb string) string {
	if path.Base(path.Dir(id)) != verb {
		return ""
	}

	return id
}

func operationsQuery() string {
	return "WorkflowType IN " + OperationTypes() + ` AND ExecutionStatus!="ContinuedAsNew"`
}

func (u UI) list(query string) string { return u.page("workflows?query=" + url.QueryEscape(query)) }

func (u UI) page(relative string) string {
	if u.URL == "" {
		return ""
	}

	return strings.TrimRight(u.URL, "/") + "/namespaces/" + url.PathEscape(u.Namespace) + "/" + relative
}

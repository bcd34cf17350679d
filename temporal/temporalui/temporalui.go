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
	return u.page("workflows?query=" + url.QueryEscape("WorkflowType IN "+OperationTypes()+` AND ExecutionStatus!="ContinuedAsNew"`))
}

// OperationTypes returns the workflow types of operations, as a list in a visibility query.
func OperationTypes() string {
	return List(slices.Concat(wire.AddonOperations(), wire.ProxyOperations()))
}

// List returns workflow types as a list in a visibility query.
func List(types []string) string { return `("` + strings.Join(types, `","`) + `")` }

// OperationIf returns id if it is a wire.OperationID with the given verb, such as "delete", and otherwise "".
// status.operation outlasts its operation, so it may name one that is unrelated to a later change.
func OperationIf(id, verb string) string {
	if path.Base(path.Dir(id)) != verb {
		return ""
	}

	return id
}

func (u UI) page(relative string) string {
	if u.URL == "" {
		return ""
	}

	return strings.TrimRight(u.URL, "/") + "/namespaces/" + url.PathEscape(u.Namespace) + "/" + relative
}

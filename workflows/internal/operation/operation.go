// Package operation runs part of an object's reconcile, such as a sync, as a child workflow.
//
// The parent hands its state to the child, which works on it until the operation ends, and then hands it
// back. Only the workflow that holds the state writes the object's status. Meanwhile, the parent forwards the signals
// that it receives.
//
// A child that is canceled or terminated returns no state. The parent then recovers from the object's status, as a
// new workflow does. If the parent closes, Temporal cancels the child, which starts the parent again.
//
// The first failure ends an operation, so that the list of workflows shows it at once. All retries then run in one
// further operation (Record.Retry), which stays open between them.
package operation

import (
	"fmt"
	"strings"

	"go.temporal.io/sdk/workflow"
)

// The signals between a parent and its child.
const (
	signalForwarded = "forwarded"
	signalProgress  = "progress"
)

// failureType is the type of a failed operation's error.
const failureType = "OperationFailed"

// Handover is the input of an operation, and also its result or the detail of its error. The fields for people come
// first, because the Temporal UI shows the start of each.
type Handover[Run any] struct {
	// Result is the message of the Outcome.
	Result string `json:"result,omitempty"`
	Record
	// Run is the state of the object's reconcile.
	Run Run `json:"run"`
}

// Record describes an operation.
type Record struct {
	Summary string `json:"summary"`
	Facts   Facts  `json:"facts"`
	// ID and Type are those of the workflow.
	ID   string `json:"id"`
	Type string `json:"type"`
	// Subject identifies what the operation works on: the rendered content, or the instance to replace.
	Subject string `json:"subject,omitempty"`
	// Retry is true if the operation repeats one that failed.
	Retry bool `json:"retry,omitempty"`
	// Failure is the cause of the last failure that no success has followed.
	Failure string `json:"failure,omitempty"`
	// Displaced is true once the child has found a status that another operation wrote.
	Displaced bool `json:"displaced,omitempty"`
	// Received counts the forwarded signals that the child has handled.
	Received int `json:"received,omitempty"`
	// Reported is the progress that the parent shows.
	Reported Progress `json:"reported"`
}

// Progress is the part of an object's status that its workflow has as search attributes.
type Progress struct {
	Phase    string `json:"phase,omitempty"`
	Reason   string `json:"reason,omitempty"`
	Provider string `json:"provider,omitempty"`
	Healthy  bool   `json:"healthy,omitempty"`
	// Plan is the hash in an Addon's status, which a sync request without a hash approves. It is not an attribute.
	Plan string `json:"plan,omitempty"`
}

// Facts are lines of the form "name: value".
type Facts []string

// Add appends a fact, unless its value is empty.
func (f *Facts) Add(name, value string) {
	if value != "" {
		*f = append(*f, name+": "+value)
	}
}

// Markdown renders the facts as a list. The Temporal UI leaves no space between the columns of a table.
func (f Facts) Markdown() string {
	var b strings.Builder

	for _, fact := range f {
		name, value, _ := strings.Cut(fact, ": ")
		fmt.Fprintf(&b, "- **%s:** %s\n", name, escape(value))
	}

	return b.String()
}

// ShowClosed replaces the current details of a run that is about to return or continue as new. The Temporal UI reads them
// by replaying the run, and would otherwise show its last step as if that were still in progress. Pass the workflow
// function's own context, and only facts that stay true.
//
// It adds no command, so it needs no plan version. A terminated run never gets to call it.
func ShowClosed(ctx workflow.Context, facts Facts) {
	workflow.SetCurrentDetails(ctx, facts.Markdown()+"\nThis run has closed. If the workflow has a later run, open **Latest Execution** to see its state or to send a signal.\n")
}

// escape makes Markdown show text literally. An approver's name or an error message must not become a link or an image.
func escape(text string) string {
	var b strings.Builder

	for _, r := range text {
		if strings.ContainsRune("\\`*_[]<>|~&", r) {
			b.WriteByte('\\')
		}

		b.WriteRune(max(r, ' ')) // a line break would end the list item
	}

	return b.String()
}

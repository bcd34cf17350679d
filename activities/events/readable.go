package events

import (
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/temporal/outcome"
)

// This file makes a workflow wait while its object is unreadable.

// RequireReadable returns nil if o is readable. Otherwise it records an Event and returns an *outcome.NotYet, so that Temporal
// repeats the activity, without adding to the history, until o is corrected or deleted.
func RequireReadable(recorder *Recorder, o client.Object) error {
	err := unreadable.Err(o)
	if err == nil {
		return nil
	}

	recorder.Record("", o, Warning(unreadable.Reason, err.Error()))

	return &outcome.NotYet{What: err.Error()}
}

package health

import (
	"fmt"
	"strings"
)

// ofField returns the signal of one of an object's fields.
func ofField(object map[string]any, name string) Signal {
	value := object[name]
	state := stringAt(object, name)
	hasContent := state != "" || len(objectsIn(value)) > 0

	// A warning or a code says too little, but operators give a reason only for a problem. Gloo Edge numbers its states:
	// 0 is pending, 1 accepted, 2 rejected and 3 a warning.
	code, _ := value.(int64)
	explained := name == "state" && stringAt(object, "reason") != "" && (state == "Warning" || code > 1)

	switch {
	case explained, name == "healthy" && value == false:
		return Negative
	case name == "ready" && value == false:
		return Unready
	case name == "ready" && value == true, name == "healthy" && value == true:
		return Fine
	case hasContent && errorField.MatchString(words(name)) && !saysNone.MatchString(words(fmt.Sprint(value))):
		return Negative
	case len(state) <= maxState && stateField.MatchString(words(name)):
		return ofState(words(state))
	}

	return Silent
}

// ofState returns the signal of the words of a state or a reason.
func ofState(state string) Signal {
	switch {
	case isFailure(state):
		return Failed
	case saysPause.MatchString(state):
		return Paused
	case saysProgress.MatchString(state):
		return Working
	case saysFine.MatchString(state) && !strings.Contains(state, "not "):
		return Fine
	}

	return Silent
}

// ofCondition returns the signal of a condition. Its message is free text, and is not read.
func ofCondition(c map[string]any) Signal {
	kind := words(stringAt(c, "type"))
	status := words(fmt.Sprint(c["status"]))
	reason := ofState(words(stringAt(c, "reason")))

	if status == "true" {
		return ofTrueCondition(kind, reason)
	}

	meansSuccess := !failureType.MatchString(kind) && (verdictType.MatchString(kind) || milestoneType.MatchString(kind))

	switch {
	case status != "false", reason == Paused, c["severity"] == "Info":
		return Silent
	case reason == Failed && (meansSuccess || kind == "progressing"), c["severity"] == "Error":
		return Failed
	case meansSuccess && reason != Working && verdictType.MatchString(kind):
		return Negative
	case meansSuccess:
		return Unready
	}

	return Silent
}

func ofTrueCondition(kind string, reason Signal) Signal {
	meansFailure := failureType.MatchString(kind) && !saysNone.MatchString(kind)

	switch {
	case meansFailure && reason == Working:
		return Working
	case meansFailure, strings.HasPrefix(kind, "complete") && reason == Failed:
		return Failed
	case progressType.MatchString(kind) && reason != Fine: // like a Deployment's, Progressing may stay true after a rollout
		return Working
	case verdictType.MatchString(kind), milestoneType.MatchString(kind):
		return Fine
	}

	return Silent
}

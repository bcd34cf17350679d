package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"

	"example.com/fairlead/internal/pkg/text"
)

// This file, with inferred_*.go, reads the status of any custom resource by the conventions that operators share. A
// reading can be wrong, so it must cause nothing that cannot be undone.

const (
	// maxDepth is how far below the status a component may be.
	maxDepth = 2
	// maxState is the length in bytes beyond which a field holds a report instead of a state.
	maxState = 120
)

// Signal is what a field says. Of several signals, the greatest decides.
type Signal int

// The signals.
const (
	Silent Signal = iota
	Fine
	// Unready is a milestone that has not been reached.
	Unready
	// Negative is a failure without a cause. A pause or progress explains it.
	Negative
	Paused
	Working
	Failed
)

// Reading is the signal that decided. Message quotes its field and value, and may contain secrets.
type Reading struct {
	Signal  Signal
	Message string
}

// Fails reports whether the reading is a failure.
func (r Reading) Fails() bool { return r.Signal == Failed || r.Signal == Negative }

// Progresses reports whether the operator has yet to finish.
func (r Reading) Progresses() bool { return r.Signal == Working || r.Signal == Unready }

// IsCustomGroup reports whether an API group holds custom resources. The name decides where it can, because a program may add
// an operator's types to client-go's scheme.
func IsCustomGroup(group string) bool {
	if !strings.HasSuffix(group, ".k8s.io") {
		return strings.Contains(group, ".")
	}

	return !scheme.Scheme.IsGroupRegistered(group) && group != "apiextensions.k8s.io" && group != "apiregistration.k8s.io"
}

// Infer returns what the status of a custom resource says, whatever its status.observedGeneration.
func Infer(live *unstructured.Unstructured) Reading {
	status, _ := live.Object["status"].(map[string]any)

	// Whenever a node is drained, Longhorn calls its volumes degraded, and fails to schedule their replicas.
	if robustness := stringAt(status, "robustness"); robustness != "" && live.GroupVersionKind().Group == "longhorn.io" {
		if robustness == "faulted" {
			return Reading{Failed, "status.robustness is faulted"}
		}

		return Reading{Signal: Fine}
	}

	summary := words(cmp.Or(stringAt(status, "phase"), stringAt(status, "state"), stringAt(status, "status")))
	r := reader{generation: live.GetGeneration(), ready: isTrue(status, "Ready") || saysSuccess.MatchString(summary)}
	r.serves = r.ready || isTrue(status, "Available") || saysService.MatchString(summary)
	r.readObject("status", status, 0)

	// A summary often says only that some component has failed.
	if r.Fails() && r.cause != "" && r.cause != r.Message {
		r.Message += "; " + r.cause
	}

	return r.Reading
}

type reader struct {
	Reading

	// cause is the message of the failed component with the longest explanation, which has causeLength bytes.
	cause       string
	causeLength int

	generation int64
	// The operator's own summary outweighs its details. If the resource serves, its components are ignored, because a
	// drain takes some of them down. If it is also ready, so are most conditions, which can be left from an earlier failure.
	serves, ready bool
}

// readObject reads the status, or one of its components. Of equal signals, the object's own precedes its components'.
func (r *reader) readObject(path string, object map[string]any, depth int) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(object)), func(name string) bool {
		return name == "conditions" || ignoredField.MatchString(words(strings.TrimPrefix(name, "lastOperation")))
	})

	for _, name := range names {
		if r.readsField(name, depth) {
			r.note(ofField(object, name), path+"."+name, object[name], object, depth)
		}
	}

	for _, c := range objectsIn(object["conditions"]) {
		if r.readsCondition(c, depth) {
			r.note(ofCondition(c), fmt.Sprintf("%s.conditions[%v]", path, c["type"]), c["status"], c, depth)
		}
	}

	// A component's own summary outweighs its details too. Gatekeeper reports an error for an optional engine beneath
	// each Rego constraint that it enforces.
	works := object["ready"] == true || object["healthy"] == true || object["enforced"] == true
	if depth == maxDepth || depth > 0 && works {
		return
	}

	for _, name := range names {
		if component, ok := object[name].(map[string]any); ok {
			r.readObject(path+"."+name, component, depth+1)
		} else if !r.serves {
			for i, member := range objectsIn(object[name]) {
				r.readObject(fmt.Sprintf("%s.%s[%s]", path, name, cmp.Or(stringAt(member, "name"), strconv.Itoa(i))), member, depth+1)
			}
		}
	}
}

// readsField always accepts the summaries, because an operator such as Rook leaves Ready true after its first success.
func (r *reader) readsField(name string, depth int) bool {
	if depth == 0 {
		return !r.ready || slices.Contains([]string{"phase", "state", "status", "health"}, name)
	}

	return !r.serves || depth == 1 && name == "health"
}

func (r *reader) readsCondition(c map[string]any, depth int) bool {
	// A record of the past, such as LastBackupSucceeded, does not say why a resource is unready now.
	if strings.HasPrefix(words(stringAt(c, "type")), "last ") {
		return false
	}

	// A resource stays ready with its previous spec if the new one cannot be applied.
	if depth == 0 {
		return !r.ready || slices.Contains([]string{"Ready", "Synced", "Reconciled"}, stringAt(c, "type"))
	}

	// The entry of a former component can remain.
	observed, _ := c["observedGeneration"].(int64)

	return !r.serves && (observed == 0 || observed >= r.generation)
}

// note records a signal if it is the greatest so far, with the explanation that its parent object gives.
func (r *reader) note(signal Signal, path string, value any, parent map[string]any, depth int) {
	reading := Reading{Signal: signal}
	if signal <= r.Signal && !reading.Fails() {
		return
	}

	why := text.Joined(stringAt(parent, "reason"), stringAt(parent, "message"))
	reading.Message = text.Joined(fmt.Sprintf("%s is %v", path, value), why)

	if signal > r.Signal {
		r.Reading = reading
	}

	if depth > 0 && reading.Fails() && len(why) > r.causeLength {
		r.cause = reading.Message
		r.causeLength = len(why)
	}
}

func isTrue(status map[string]any, conditionType string) bool {
	return slices.ContainsFunc(objectsIn(status["conditions"]), func(c map[string]any) bool {
		return c["type"] == conditionType && c["status"] == "True"
	})
}

// objectsIn returns the items of a list. An item that is not an object is nil.
func objectsIn(value any) (objects []map[string]any) {
	list, _ := value.([]any)
	for _, item := range list {
		object, _ := item.(map[string]any)
		objects = append(objects, object)
	}

	return objects
}

func stringAt(object map[string]any, name string) string {
	s, _ := object[name].(string)

	return s
}

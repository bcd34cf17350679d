package health

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"sigs.k8s.io/cli-utils/pkg/kstatus/status"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// maxMessage is how many bytes the words of a health take.
const maxMessage = 600

// explained are the words of kstatus, and those of the controller where they say more.
func explained(result *status.Result) string {
	words := result.Message
	if len(result.Conditions) == 0 {
		return words
	}
	c := result.Conditions[0]
	if c.Message != words {
		words = text.Joined(words, c.Message)
	}
	return cmp.Or(words, c.Reason, "its controller gives no reason")
}

// counted turns the counts of kstatus, as Available: 1/2, into a sentence.
func counted(kind, message string) string {
	what, counts, _ := strings.Cut(message, ": ")
	have, want, ok := strings.Cut(counts, "/")
	if !ok || strings.Trim(have+want, "0123456789") != "" {
		return message
	}
	pods := "replicas"
	if kind == "DaemonSet" {
		pods = "pods"
	}
	if what == "Replicas" {
		what = "created"
	}
	return fmt.Sprintf("%s of %s %s are %s", have, want, pods, strings.ToLower(what))
}

// line is a message on one line, without a full stop, as a status takes it.
func line(message string) string {
	words := strings.FieldsFunc(message, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	return strings.TrimSuffix(strings.Join(words, " "), ".")
}

// Brief is h with its secrets hidden by mask, and if its message is long without the middle:
// in this order, for of half a secret nobody knows that it is one.
func Brief(h addons.Health, mask func(string) string) addons.Health {
	h.Message = text.Middle(mask(h.Message), maxMessage)
	return h
}

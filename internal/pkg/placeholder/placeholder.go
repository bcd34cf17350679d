// Package placeholder fills in the placeholders in the credentials of a rotating proxy, such as the user name
// "bob-country-{country}-session-{session}".
package placeholder

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
)

// Session is the name of the placeholder that selects an exit address. Connections that fill it with the same
// value get the same exit address.
const Session = "session"

const (
	// sessionBytes yields a session ID of eight hexadecimal characters, the only length that all common vendors
	// accept.
	sessionBytes = 4
	maxValue     = 64
)

var (
	// pattern matches {name} or {name=default}, with the label before it, such as "-country-".
	pattern = regexp.MustCompile(`((?:[-_;,]+[A-Za-z]+)?[-_.=;,]?)\{([A-Za-z][A-Za-z0-9_]*)(?:=([^{}]*))?\}`)
	value   = regexp.MustCompile(`^[A-Za-z0-9]+$`)
)

// Names returns the sorted names of the placeholders in the texts.
func Names(texts ...string) []string {
	var names []string
	for _, text := range texts {
		for _, match := range pattern.FindAllStringSubmatch(text, -1) {
			names = append(names, match[2])
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Valid reports whether v may fill a placeholder. Vendors separate the parameters of a login
// with all kinds of punctuation, so only letters and digits are safe.
func Valid(v string) bool { return len(v) <= maxValue && value.MatchString(v) }

// Fill replaces the placeholders in text. A placeholder without a valid value takes its default. If it has no
// default either, it is removed along with its label, such as "-country-", so the vendor chooses the value.
func Fill(text string, values map[string]string) string {
	if !strings.Contains(text, "{") {
		return text
	}
	return pattern.ReplaceAllStringFunc(text, func(found string) string {
		match := pattern.FindStringSubmatch(found)
		v := values[match[2]]
		if !Valid(v) {
			v = ""
		}
		if v = cmp.Or(v, match[3]); v == "" {
			return ""
		}
		return match[1] + v
	})
}

// SessionID derives the value of {session} from the parts that identify a session.
func SessionID(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:sessionBytes])
}

// RandomSessionID returns a value of {session} that selects a new exit address.
func RandomSessionID() string { return SessionID(rand.Text()) }

package attributes

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
)

// This file fills in the placeholders in the credentials of a rotating proxy, such as the user name
// "bob-country-{country}-session-{session}".

// SessionPlaceholder is the name of the placeholder that selects an exit address. Connections that fill it with the same
// value get the same exit address.
const SessionPlaceholder = "session"

const (
	// sessionBytes yields a session ID of eight hexadecimal characters, the only length that all common vendors
	// accept.
	sessionBytes = 4
	maxValue     = 64
	// underscoreMark starts an entry of SelectablePlaceholders that is not a name. No selector can refer to that entry, because
	// attribute names have no control characters.
	underscoreMark = "\x1f"
)

var (
	// pattern matches {name} or {name=default}, with the label before it, such as "-country-".
	pattern = regexp.MustCompile(`((?:[-_;,]+[A-Za-z]+)?[-_.=;,]?)\{([A-Za-z][A-Za-z0-9_]*)(?:=([^{}]*))?\}`)
	value   = regexp.MustCompile(`^[A-Za-z0-9]+(?:_[A-Za-z0-9]+)*$`)
)

// PlaceholderNames returns the sorted names of the placeholders in the texts.
func PlaceholderNames(texts ...string) []string {
	var names []string
	for _, text := range texts {
		for _, match := range pattern.FindAllStringSubmatch(text, -1) {
			names = append(names, match[2])
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// SelectablePlaceholders returns what a selector needs to know about a login, without the login itself. The result has the
// name of each placeholder except {session}, and a second, marked entry for each that accepts underscores.
func SelectablePlaceholders(texts ...string) []string {
	var entries []string
	for _, name := range PlaceholderNames(texts...) {
		if name == SessionPlaceholder {
			continue
		}
		entries = append(entries, name)
		if !slices.ContainsFunc(texts, func(text string) bool {
			return separatesWithUnderscores(text) && slices.Contains(PlaceholderNames(text), name)
		}) {
			entries = append(entries, underscoreMark+name)
		}
	}
	return entries
}

// PlaceholderAccepts reports whether v may fill the placeholder with the given name. selectable is a result of SelectablePlaceholders.
func PlaceholderAccepts(selectable []string, name, v string) bool {
	return slices.Contains(selectable, name) && valid(v) && (!strings.Contains(v, "_") || slices.Contains(selectable, underscoreMark+name))
}

// DescribePlaceholders returns the values that each placeholder in a result of SelectablePlaceholders accepts, by name.
func DescribePlaceholders(selectable []string) map[string]string {
	descriptions := map[string]string{}
	for _, entry := range selectable {
		if name, marked := strings.CutPrefix(entry, underscoreMark); marked {
			descriptions[name] = "any letters, digits and underscores"
		} else {
			descriptions[name] = "any alphanumeric value"
		}
	}
	return descriptions
}

// FillPlaceholders replaces the placeholders in text. A placeholder without a valid value takes its default. If it has no
// default either, it is removed along with its label, such as "-country-", so the vendor chooses the value.
func FillPlaceholders(text string, values map[string]string) string {
	if !strings.Contains(text, "{") {
		return text
	}
	return pattern.ReplaceAllStringFunc(text, func(found string) string {
		match := pattern.FindStringSubmatch(found)
		v := values[match[2]]
		if !valid(v) || strings.Contains(v, "_") && separatesWithUnderscores(text) {
			v = ""
		}
		if v = cmp.Or(v, match[3]); v == "" {
			return ""
		}
		return match[1] + v
	})
}

// valid reports whether v consists of letters and digits, with single underscores between them. Vendors separate
// the parameters of a login with all kinds of punctuation, so nothing else is safe.
func valid(v string) bool { return len(v) <= maxValue && value.MatchString(v) }

// separatesWithUnderscores reports whether an underscore in a value could add a parameter to text, as in
// "secret_country-{country}". An underscore elsewhere, as in "hl_1a2b-city-{city}", is part of a name.
func separatesWithUnderscores(text string) bool {
	for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
		label, after := text[at[2]:at[3]], text[at[1]:]
		if strings.Contains(label, "_") || strings.HasPrefix(after, "_") {
			return true
		}
	}
	return false
}

// SessionID derives the value of {session} from the parts that identify a session.
func SessionID(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:sessionBytes])
}

// RandomSessionID returns a value of {session} that selects a new exit address.
func RandomSessionID() string { return SessionID(rand.Text()) }

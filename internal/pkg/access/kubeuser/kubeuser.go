// Package kubeuser carries the name of the Kubernetes user who has read a shared token from its Secret. The API cannot
// verify that name, so it only records it.
package kubeuser

import (
	"regexp"

	"example.com/fairlead/internal/pkg/text"
)

// Header is the request header with the user's name.
const Header = "Fairlead-Kubernetes-User"

// maxName leaves space for the token's name in the 253 bytes of a timeline entry's Who.
const maxName = 128

// unsafe matches the characters that could break a header, a commit's author or the parentheses of Beside.
var unsafe = regexp.MustCompile(`[^\pL\pN@:/#|=+._-]`)

// Clean returns a user's name in the form that is sent and recorded.
func Clean(user string) string { return text.Head(unsafe.ReplaceAllString(user, "_"), maxName, "") }

// Beside returns the name to record for a token's request. user is the value of Header, and may be empty.
func Beside(token, user string) string {
	if user == "" {
		return token
	}

	return token + " (Kubernetes user " + Clean(user) + ", unverified)"
}

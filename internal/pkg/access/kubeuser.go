package access

import (
	"regexp"

	"example.com/fairlead/internal/pkg/text"
)

// This file carries the name of the Kubernetes user who has read a shared token from its Secret. The API cannot verify
// that name, so it only records it.

// KubeUserHeader is the request header with the user's name.
const KubeUserHeader = "Fairlead-Kubernetes-User"

// maxName leaves space for the token's name in the 253 bytes of a timeline entry's Who.
const maxName = 128

// unsafe matches the characters that could break a header, a commit's author or the parentheses of WithKubeUser.
var unsafe = regexp.MustCompile(`[^\pL\pN@:/#|=+._-]`)

// CleanKubeUser returns a user's name in the form that is sent and recorded.
func CleanKubeUser(user string) string {
	return text.Head(unsafe.ReplaceAllString(user, "_"), maxName, "")
}

// WithKubeUser returns the name to record for a token's request. user is the value of KubeUserHeader, and may be empty.
func WithKubeUser(token, user string) string {
	if user == "" {
		return token
	}

	return token + " (Kubernetes user " + CleanKubeUser(user) + ", unverified)"
}

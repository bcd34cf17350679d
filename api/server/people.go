package server

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"example.com/fairlead/internal/pkg/team"
)

// personPrefix begins the client name of a person who signed in. A token's name cannot contain a colon, so a person
// never shares leases or sessions with a token.
const personPrefix = "oidc:"

// limitedSessions is an optional extension of Sessions.
type limitedSessions interface {
	// Limits returns the provider's unique ID of the person behind a session, and the namespaces to which each of
	// their scopes is limited.
	Limits(token string) (subject string, limits map[Scope]team.Namespaces, ok bool)
}

// findPerson returns the person that a console session belongs to.
func (t *Tokens) findPerson(token string) (caller, bool) {
	name, scopes, ok := t.sessions.Session(token)
	who := caller{name: name, client: personPrefix + name, scopes: scopes, person: true}
	if limited, has := t.sessions.(limitedSessions); ok && has {
		var subject string
		subject, who.limits, ok = limited.Limits(token)
		// People may be able to choose their name, so two can have the same.
		who.client += fmt.Sprintf("#%.6x", sha256.Sum256([]byte(subject)))
	}
	if t.isFormerPerson(name) {
		who.formerClient = name
	}
	return who, ok
}

// isFormerPerson reports whether client is a person's name as versions up to 0.3 stored it, without personPrefix.
// The journal does not say, so this is assumed of an email address that is not known as the name of a token.
func (t *Tokens) isFormerPerson(client string) bool {
	_, listed := t.listed.Load(client)
	return t.sessions != nil && !listed && strings.Contains(client, "@") && !strings.HasPrefix(client, personPrefix)
}

package tokenstore

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"example.com/fairlead/api/server/internal/httpapi"
)

// personPrefix begins the client name of a person who signed in. A token's name cannot contain a colon, so a person
// never shares leases or sessions with a token.
const personPrefix = "oidc:"

// findPerson returns the person that a console session belongs to.
func (t *Store) findPerson(token string) (httpapi.Caller, bool) {
	name, scopes, ok := t.sessions.Session(token)
	who := httpapi.Caller{Name: name, Client: personPrefix + name, Scopes: scopes, Person: true}

	if ok {
		var subject string
		subject, who.Limits, ok = t.sessions.Limits(token)
		// People may be able to choose their name, so two can have the same.
		who.Client += fmt.Sprintf("#%.6x", sha256.Sum256([]byte(subject)))
	}
	if t.isFormerPerson(name) {
		who.FormerClient = name
	}
	return who, ok
}

// isFormerPerson reports whether client is a person's name as versions up to 0.3 stored it, without personPrefix.
// The journal does not say, so this is assumed of an email address that is not known as the name of a token.
func (t *Store) isFormerPerson(client string) bool {
	_, listed := t.listed.Load(client)
	return t.sessions != nil && !listed && strings.Contains(client, "@") && !strings.HasPrefix(client, personPrefix)
}

package server

import (
	"context"
	"net/http"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
)

// The console runs in the API's process and shows Events.
// +kubebuilder:rbac:groups="",resources=events,verbs=list

type quietKey struct{}

// Quiet returns a context that makes the API log a successful request at debug level. It is for frequent
// in-process requests, such as the console's polling.
func Quiet(ctx context.Context) context.Context { return context.WithValue(ctx, quietKey{}, true) }

func isQuiet(r *http.Request, code int) bool {
	if httpapi.IsGatewayCall(r) {
		return code != http.StatusUnauthorized
	}
	return code < http.StatusBadRequest && r.Context().Value(quietKey{}) != nil
}

func whoami(w http.ResponseWriter, r *http.Request) {
	who := httpapi.CallerOf(r)
	identity := struct {
		Name   string         `json:"name"`
		Scopes []access.Scope `json:"scopes"`
		// Namespaces limits the proxies that the caller sees. ReadNamespaces limits its read scope, which is
		// narrower if a person's groups grant the crawler scope elsewhere.
		Namespaces     access.Namespaces `json:"namespaces,omitzero"`
		ReadNamespaces access.Namespaces `json:"readNamespaces,omitzero"`
	}{Name: who.Name, Scopes: who.Scopes, Namespaces: who.Visible()}
	if who.Has(access.ScopeRead) {
		identity.ReadNamespaces = who.Namespaces(access.ScopeRead)
	}
	httpapi.Respond(w, http.StatusOK, identity)
}

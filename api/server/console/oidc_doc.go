// Package signin signs people in to the console with OpenID Connect, using the authorization code flow with PKCE.
// Sign-ins in progress (attempts) and sessions are stored in the browser as encrypted values, so any replica of
// the API can serve any step.
//
// The flow uses PKCE, a nonce, and a state that works once, for ten minutes, in the browser that started it. Replicas
// record used states on the Kubernetes Lease fairlead-sign-in, so signing in needs the Kubernetes API, and get, create
// and update on that Lease. The ID token's signature, issuer, audience and expiry are verified.
//
// The session is an encrypted HttpOnly cookie that any replica accepts, but not as a bearer token. A person's leases
// show the client oidc:NAME#ID, and are never shared with a token or another person of the same name.
package console

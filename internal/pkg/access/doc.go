// Package access defines how a caller is identified and limited: scopes and namespaces, the console's session cookie,
// and the request headers that carry a token and a Kubernetes user's name.
package access

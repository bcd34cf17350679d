package server

import (
	"net/http"
	"strings"
	"time"
)

// messageNoFleet is the error message until the Proxies have been listed.
const messageNoFleet = "the API has not been able to read the Kubernetes API since it started, so it only renews and releases leases; retry later"

// WithoutKubernetes returns a handler for an API on which Watch is never called. It serves /healthz and the
// leases in the journal, and responds with 503 on routes that would otherwise describe an empty cluster.
func (a *API) WithoutKubernetes() http.Handler {
	refusal := identify(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code := "unavailable"
		if r.URL.Path == "/readyz" {
			code = "not_ready"
		}
		retryAfter(w, time.Second)
		respondError(w, r, http.StatusServiceUnavailable, code, messageNoFleet)
	}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, prefix := range []string{"/healthz", "/metrics", "/openapi.yaml", "/v1/whoami", leasesPath, "/v1/sessions/", "/v1/gateway/"} {
			if strings.HasPrefix(r.URL.Path, prefix) {
				a.ServeHTTP(w, r)
				return
			}
		}
		refusal.ServeHTTP(w, r)
	})
}

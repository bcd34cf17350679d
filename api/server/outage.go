package server

import (
	"net/http"
	"strings"
	"time"

	"example.com/fairlead/api/server/internal/httpapi"
)

// messageNoFleet is the error message that is returned until the API has listed the Proxies for the first time.
const messageNoFleet = "the API has not been able to read the Kubernetes API since it started, so it only renews and releases leases; retry later"

// WithoutKubernetes returns the handler to serve when the Kubernetes API is unavailable and Watch has not been
// called. Clients can still renew and release the leases in the journal, and /healthz succeeds. Routes that
// need cluster state respond with 503, because they would otherwise describe an empty cluster.
func (a *API) WithoutKubernetes() http.Handler {
	refusal := httpapi.Identify(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code := "unavailable"
		if r.URL.Path == "/readyz" {
			code = "not_ready"
		}
		httpapi.RetryAfter(w, time.Second)
		httpapi.RespondError(w, r, http.StatusServiceUnavailable, code, messageNoFleet)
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

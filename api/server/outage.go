package server

import (
	"net/http"
	"strings"
	"time"
)

// messageNoFleet is the cause of a refusal until the Proxies have been listed.
const messageNoFleet = "the API has not been able to read the Kubernetes API since it started, so it only renews and releases leases; retry later"

// WithoutKubernetes returns the handler of an API that will never Watch. It serves /healthz and
// the leases in its journal, and refuses the routes that would describe an empty cluster.
func (a *API) WithoutKubernetes() http.Handler {
	refusal := identify(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code := "unavailable"
		if r.URL.Path == "/readyz" {
			code = "not_ready"
		}
		retryAfter(w, time.Second)
		refuse(w, r, http.StatusServiceUnavailable, code, messageNoFleet)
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

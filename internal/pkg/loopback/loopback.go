// Package loopback protects HTTP servers on 127.0.0.1 against DNS rebinding.
package loopback

import (
	"net/http"
	"net/url"
)

// Only passes on the requests for a loopback name. A website could otherwise point its own name at 127.0.0.1, and use
// the Temporal UI, which has no sign-in.
func Only(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host := (&url.URL{Host: r.Host}).Hostname(); host != "127.0.0.1" && host != "localhost" {
			http.Error(w, "Fairlead serves this port only as 127.0.0.1 and localhost.", http.StatusMisdirectedRequest)

			return
		}

		next.ServeHTTP(w, r)
	})
}

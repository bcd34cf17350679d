package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestAVendorsRefusalNamesItsCodeAndCauses(t *testing.T) {
	for _, tt := range []struct {
		status              int
		header, value, want string
	}{
		{http.StatusProxyAuthRequired, "X-Brd-Err-Code", "client_10020", "client_10020; the login may be wrong, or the vendor's plan used up"},
		{http.StatusPaymentRequired, "X-Webshare-Reason", "bandwidthlimit", "bandwidthlimit; the vendor's plan may be used up"},
		{http.StatusBadRequest, "X-Webshare-Error", "400", "upstream_failed"},
		{http.StatusBadRequest, "X-Error-Description", "invalid country", "upstream_failed"},
		{http.StatusForbidden, "X-Brd-Err-Code", "client_hunter2", "upstream_failed"},
	} {
		t.Run(tt.value, func(t *testing.T) {
			w := newTestEnv(t)
			w.add("a", strings.Replace(serve(t, func(rw http.ResponseWriter, _ *http.Request) {
				rw.Header().Set(tt.header, tt.value)
				rw.WriteHeader(tt.status)
			}).URL, "//", "//bob:hunter2@", 1), 5)

			for method, target := range map[string]string{http.MethodGet: shop, http.MethodConnect: "news.example:443"} {
				response := string(must(io.ReadAll(w.write(anyProxy, method, target, "Connection: close\r\n\r\n"))))
				if !strings.Contains(response, tt.want) || strings.Contains(response, "hunter2") {
					t.Errorf("%s with %s: got %q, want %q without the password", method, tt.header, response, tt.want)
				}
			}
		})
	}
}

package server

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
)

func TestSharedLimitErrorDoesNotSuggestRaisingAQuota(t *testing.T) {
	err := &lease.QuotaError{What: "selectors with waiting requests", Limit: 7, Shared: true}
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, leasesPath, http.NoBody)
	if !refuseLease(w, r, err) || w.Code != http.StatusTooManyRequests {
		t.Fatalf("%d", w.Code)
	}
	want := "the shared limit of 7 selectors with waiting requests has been reached; retry shortly or use another selector"
	if !strings.Contains(w.Body.String(), want) || strings.Contains(w.Body.String(), "token set") {
		t.Errorf("it says %s, want %q", w.Body, want)
	}
}

func TestAQuotaErrorNamesItsRemedy(t *testing.T) {
	for what, want := range map[string]string{
		"leases":           "token set NAME --max-leases",
		"waiting requests": "token set NAME --max-waiting",
		"sessions":         "--session-idle",
	} {
		t.Run(what, func(t *testing.T) {
			w := httptest.NewRecorder()
			httpapi.Identify(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				httpapi.CallerOf(r).Name = "crawler-1"
				refuseLease(w, r, &lease.QuotaError{What: what, Limit: 7})
			})).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, leasesPath, http.NoBody))
			if w.Code != http.StatusTooManyRequests {
				t.Fatalf("%d", w.Code)
			}
			if named := "client crawler-1 has reached its limit of 7 " + what; !strings.Contains(w.Body.String(), named) {
				t.Errorf("it says %s, want %q", w.Body, named)
			}
			if !strings.Contains(w.Body.String(), want) || strings.Contains(w.Body.String(), "tokens") != strings.Contains(want, "tokens") {
				t.Errorf("it says %s, want the remedy %q", w.Body, want)
			}
		})
	}
}

package gcp

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCredentialsFileNeedsNoKey(t *testing.T) {
	t.Parallel()
	google := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.URL.Path == "/identity":
			_, _ = io.WriteString(w, "identity")
		case r.URL.Path == "/token":
			_, _ = io.WriteString(w, `{"access_token": "source", "token_type": "Bearer", "expires_in": 3600}`)
		case r.Header.Get("Authorization") == "Bearer source":
			_, _ = io.WriteString(w, `{"accessToken": "granted", "expireTime": "2099-01-01T00:00:00Z"}`)
		}
	}))
	defer google.Close()
	const user = `{"type": "authorized_user", "refresh_token": "dummy", "token_uri": "URL/token"}`
	for file, want := range map[string]string{
		`{"type": "external_account", "audience": "pool", "subject_token_type": "urn:ietf:params:oauth:token-type:jwt", "token_url": "URL/token",
		  "credential_source": {"url": "URL/identity"}, "service_account_impersonation_url": "URL/impersonate"}`: "granted",
		`{"type": "impersonated_service_account", "service_account_impersonation_url": "URL/impersonate", "source_credentials": ` + user + `}`: "granted",
		user: `has the type "authorized_user"`,
	} {
		path := filepath.Join(t.TempDir(), "credentials.json")
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(file, "URL", google.URL)), 0o600); err != nil {
			t.Fatal(err)
		}
		token, err := newTransport(settings{CredentialsFile: path, RequestsPerSecond: 1}).token(t.Context())
		if got := fmt.Sprint(token, err); !strings.Contains(got, want) {
			t.Errorf("%s: token and error = %s, want %q", file, got, want)
		}
	}
}

func TestReasonForAFailedTokenExchange(t *testing.T) {
	t.Parallel()

	const (
		disabled = `{"error": {"code": 403, "status": "PERMISSION_DENIED", "details": [{"reason": "SERVICE_DISABLED"}]}}`
		denied   = `{"error": {"code": 403, "status": "PERMISSION_DENIED", "details": [{"reason": "IAM_PERMISSION_DENIED"}]}}`
		file     = `{"type": "external_account", "audience": "pool", "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
		  "token_url": "URL/token", "credential_source": {"url": "URL/identity"}, "service_account_impersonation_url": "URL/impersonate"}`
		// hangUp closes the connection without a response.
		hangUp = 0
	)

	for _, tt := range []struct {
		path       string
		status     int
		body, want string
	}{
		{"/identity", hangUp, "", "Unreachable"},
		{"/identity", http.StatusBadGateway, "", "Unreachable"},
		{"/token", hangUp, "", "Unreachable"},
		{"/token", http.StatusServiceUnavailable, "", "Unreachable"},
		{"/token", http.StatusTooManyRequests, "", "RateLimited"},
		{"/token", http.StatusBadRequest, `{"error": "invalid_grant"}`, "InvalidCredentials"},
		{"/impersonate", hangUp, "", "Unreachable"},
		{"/impersonate", http.StatusInternalServerError, "", "Unreachable"},
		{"/impersonate", http.StatusForbidden, disabled, "APIDisabled"},
		{"/impersonate", http.StatusForbidden, denied, "PermissionDenied"},
	} {
		google := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path != tt.path:
				_, _ = io.WriteString(w, `{"access_token": "source", "token_type": "Bearer", "expires_in": 3600}`)
			case tt.status == hangUp:
				panic(http.ErrAbortHandler)
			default:
				http.Error(w, tt.body, tt.status)
			}
		}))
		t.Cleanup(google.Close)

		path := filepath.Join(t.TempDir(), "credentials.json")
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(file, "URL", google.URL)), 0o600); err != nil {
			t.Fatal(err)
		}

		_, err := newTransport(settings{CredentialsFile: path, RequestsPerSecond: 1}).token(t.Context())
		if got := reason(err); got != tt.want {
			t.Errorf("%s answers %d: reason = %s, want %s; error: %v", tt.path, tt.status, got, tt.want, err)
		}
	}
}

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

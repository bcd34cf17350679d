package registrylogin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	testingclock "k8s.io/utils/clock/testing"

	"example.com/fairlead/internal/pkg/fetch"
)

// newGoogleLogins returns Logins whose metadata server and token service are on loopback, and the URL of both. Each
// token is the path that it was requested from.
func newGoogleLogins(t *testing.T, now func() time.Time, detect func(context.Context) bool) (*Logins, string) {
	t.Helper()

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600,"token_type":"Bearer"}`, r.URL.Path)
	}))
	t.Cleanup(server.Close)

	t.Setenv("GCE_METADATA_HOST", server.Listener.Addr().String())
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", "")
	t.Setenv("HOME", t.TempDir())

	l := New(server.Client().Transport, now)
	l.google.Detect = detect

	return l, server.URL
}

func TestAGoogleLoginSucceedsOnceTheMetadataServerIsDetected(t *testing.T) {
	clock := testingclock.NewFakeClock(time.Now())
	checks := 0

	l, _ := newGoogleLogins(t, clock.Now, func(context.Context) bool {
		checks++
		return checks == 2
	})

	if _, err := l.Issuer("gcp").Login(t.Context(), "gcr.io", fetch.Credentials{}); !errors.Is(err, fetch.ErrTemporary) {
		t.Fatalf("the first login gives error %v, want a temporary one", err)
	}

	// The last login renews an expired token, and must not depend on another check.
	want := fetch.Credentials{Username: "oauth2accesstoken", Password: "/computeMetadata/v1/instance/service-accounts/default/token"}

	for _, wait := range []time.Duration{coolDown, 2 * time.Hour} {
		clock.Step(wait)

		if got, err := l.Issuer("gcp").Login(t.Context(), "gcr.io", fetch.Credentials{}); got != want || err != nil {
			t.Errorf("after %s: login = %v, %v; want %v", wait, got, err, want)
		}
	}
}

func TestTheFileOfGcloudPrecedesTheMetadataServer(t *testing.T) {
	l, address := newGoogleLogins(t, time.Now, func(context.Context) bool { return true })
	dir := filepath.Join(os.Getenv("HOME"), ".config", "gcloud")
	file := fmt.Appendf(nil, `{"type":"authorized_user","client_id":"a","client_secret":"b","refresh_token":"c","token_uri":"%s/user"}`, address)

	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "application_default_credentials.json"), file, 0o600)); err != nil {
		t.Fatal(err)
	}

	if got, err := l.Issuer("gcp").Login(t.Context(), "gcr.io", fetch.Credentials{}); got.Password != "/user" || err != nil {
		t.Errorf("login = %v, %v; want the token of the file's user", got, err)
	}
}

//go:build soak

package addons_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const crawlerToken = "token-of-crawler-0123456789abcdef" // #nosec G101 -- test data

// beginStoredSettings stores a token, a revocation, a site entry and a receiver in the Secret fairlead-settings.
// finish checks that the upgraded API applies them, and can edit them.
func (s *stage) beginStoredSettings() (finish func()) {
	s.useSettingsSecret()

	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.Cleanup(receiver.Close)

	urlFile := filepath.Join(s.TempDir(), "url")
	s.must(os.WriteFile(urlFile, []byte(receiver.URL), 0o600))

	token := regexp.MustCompile(`(?m)^fairlead_\S+$`).FindString(s.fairlead("token", "create", "shop"))
	s.wantAuthenticated(crawlerToken, true)
	s.fairlead("token", "revoke", "crawler", "--yes")
	s.fairlead("sites", "set", "shop.example", "--per-minute", "123")
	s.fairlead("notify", "add", "ops", "--url-file", urlFile)

	stored := func() map[string][]byte {
		var secret corev1.Secret

		s.must(s.client.Get(s.Context(), client.ObjectKey{Namespace: "fairlead-system", Name: "fairlead-settings"}, &secret))

		return secret.Data
	}
	before := stored()

	return func() {
		s.awaitAPIAnswers()
		s.wantAuthenticated(token, true)
		s.wantAuthenticated(crawlerToken, false)
		s.contains(s.fairlead("notify", "test"), "ops", "Delivered")

		if diff := cmp.Diff(before, stored()); diff != "" {
			s.Errorf("the upgrade changed fairlead-settings (-before +after):\n%s", diff)
		}

		s.contains(s.fairlead("sites", "set", "shop.example", "--max-concurrent", "4"), "perMinute: 123")
		s.fairlead("token", "revoke", "shop", "--yes")
		s.wantAuthenticated(token, false)
	}
}

// useSettingsSecret restarts the API as the chart configures it, with a generated token named crawler.
func (s *stage) useSettingsSecret() {
	flags := s.arguments["api"]
	file := flags[slices.Index(flags, "--tokens")+1]
	tokens, err := os.ReadFile(file)
	s.must(err)

	targets := filepath.Join(s.TempDir(), "targets.yaml")
	s.must(os.WriteFile(targets, []byte("targets: []\n"), 0o600))

	s.kill("api")
	s.must(os.WriteFile(file, fmt.Appendf(tokens, "  - {name: crawler, sha256: \"%x\", scopes: [read]}\n", sha256.Sum256([]byte(crawlerToken))), 0o600))
	s.arguments["api"] = slices.Concat(flags, []string{"--targets", targets, "--settings-secret=fairlead-settings", "--generated-tokens-secret=fairlead-tokens"})
	s.launch("api")
	s.awaitAPIAnswers()
}

// wantAuthenticated checks whether the API recognizes a token, whatever its scopes are.
func (s *stage) wantAuthenticated(token string, want bool) {
	s.Helper()

	request, err := http.NewRequestWithContext(s.Context(), http.MethodGet, s.apiURL+"/v1/addons", nil)
	s.must(err)
	request.Header.Set("Authorization", "Bearer "+token)

	response, err := http.DefaultClient.Do(request)
	s.must(err)
	s.must(response.Body.Close())

	if got := response.StatusCode == http.StatusOK || response.StatusCode == http.StatusForbidden; got != want {
		s.Errorf("GET /v1/addons = %s, want authenticated: %t", response.Status, want)
	}
}

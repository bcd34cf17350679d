package addoncli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"example.com/fairlead/cmd/cli"
)

func TestResumeFailsIfAnAnnotationPausesTheAddon(t *testing.T) {
	s := newShell(t)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		// Until git is synced, an add-on that was just resumed still has spec.suspend.
		_, _ = fmt.Fprintf(w, `{"suspended":true,"spec":{"suspend":%t}}`, r.URL.Path == "/v1/addons/suspended")
	}))
	t.Cleanup(api.Close)
	t.Setenv(cli.EnvURL, api.URL)
	s.mustRun("resume", "suspended")
	s.mustFail("kubectl annotate radd paused rendimiento.ai/paused-", "resume", "paused")
}

package addoncli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/cmd/cli"
)

func TestDiffFailsIfThePhasePreventsAComparison(t *testing.T) {
	for _, phase := range []addons.Phase{addons.PhaseSuspended, addons.PhaseError, addons.PhasePending} {
		s := newShell(t, addon("demo"))
		s.editAtOnce, s.statusEdits = true, append(s.statusEdits, func(*addons.Addon) {}, func(a *addons.Addon) { a.Status.Phase = phase })
		for _, format := range []string{"text", "json"} { // the phase changes during the first diff
			s.mustFail("cannot compare add-on demo with the cluster: the add-on is "+string(phase), "diff", "demo", "-o", format)
		}
	}
}

// shellWithRefreshReply returns a shell whose API has a Synced add-on and a fixed reply to refreshes.
func shellWithRefreshReply(t *testing.T, status int, body string) *shell {
	s := newShell(t)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch path.Base(r.URL.Path) {
		case "refresh":
			w.WriteHeader(status)
			_, _ = fmt.Fprint(w, body)
		case "plan":
			w.WriteHeader(http.StatusNotFound)
			_, _ = fmt.Fprint(w, `{"error":"no_plan"}`)
		default:
			_, _ = fmt.Fprint(w, `{"name":"demo","phase":"Synced"}`)
		}
	}))
	t.Cleanup(api.Close)
	t.Setenv(cli.EnvURL, api.URL)
	return s
}

func TestDiffWarnsIfTheTokenCannotRefresh(t *testing.T) {
	s := shellWithRefreshReply(t, http.StatusForbidden, `{"error":"forbidden"}`)
	if s.mustRun("diff", "demo"); !strings.Contains(s.err.String(), "may be out of date") {
		t.Errorf("stderr is %q", &s.err)
	}
}

func TestDiffFailsIfNoWorkerReconciles(t *testing.T) {
	s := shellWithRefreshReply(t, http.StatusOK, `{"current":false}`)
	s.mustFail("the reconcile timed out", "diff", "demo")
	if s.out.Len() > 0 {
		t.Errorf("printed %q", &s.out)
	}
}

func TestDiffReportsTheSyncThatItTriggered(t *testing.T) {
	s := newShell(t, addon("demo"))
	s.editAtOnce, s.statusEdits = true, append(s.statusEdits, func(*addons.Addon) {}, func(a *addons.Addon) {
		a.Status.History = []addons.HistoryEntry{{Message: "healed: update ConfigMap a"}}
	})
	s.mustRun("diff", "demo")
	if got, want := s.err.String(), "a sync just finished: healed: update ConfigMap a\n"; got != want {
		t.Errorf("stderr is %q, want %q", got, want)
	}
}

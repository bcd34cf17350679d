package cmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestUncommittedChangesHaveTheirOwnExitStatus(t *testing.T) {
	var commits atomic.Int32

	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method + " " + strings.TrimPrefix(r.URL.Path, "/v1/addons/") {
		case "PATCH protected":
			http.Error(w, `{"error":"push_rejected","proposal":{"branch":"b"}}`, http.StatusFailedDependency)
		case "PATCH outage":
			commits.Add(1)
			http.Error(w, `{"error":"git_unavailable"}`, http.StatusBadGateway)
		case "GET outage", "PUT outage/pause", "DELETE outage/pause":
			_, _ = io.WriteString(w, `{"pausedBy":"ann"}`)
		default:
			http.Error(w, `{"error":"push_rejected"}`, http.StatusFailedDependency)
		}
	}))
	t.Cleanup(api.Close)

	for line, want := range map[string]int{
		"allow-adopt-changes protected": 3,
		"suspend outage":                4,
		"suspend outage --local":        0,
		"resume outage":                 0,
		"suspend unpausable":            1,
	} {
		cmd := NewCommand("test")
		cmd.SetArgs(strings.Fields("addon " + line + " --api-url " + api.URL))
		cmd.SetIn(strings.NewReader(""))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)

		got := 0
		if err := cmd.ExecuteContext(t.Context()); err != nil {
			got = reportError(io.Discard, err)
		}

		if got != want {
			t.Errorf("addon %s exits with %d, want %d", line, got, want)
		}
	}

	if got := commits.Load(); got != 1 {
		t.Errorf("attempts to commit during the outage = %d, want 1", got)
	}
}

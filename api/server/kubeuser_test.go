package server_test

import (
	"net/http"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/access"
)

func TestAKubernetesUserIsRecordedButGrantsNothing(t *testing.T) {
	w, _, as := withTokens(t, "read")
	claiming := func(user string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(access.KubeUserHeader, user) }
	}

	for user, want := range map[string]string{
		"":                       "read",
		"oidc:zoë@example.com":   "read (Kubernetes user oidc:zoë@example.com, unverified)",
		"a) <b>\x1b\xff":         "read (Kubernetes user a___b___, unverified)",
		strings.Repeat("é", 500): "read (Kubernetes user " + strings.Repeat("é", 64) + ", unverified)",
	} {
		var got struct{ Name string }

		w.do(http.MethodGet, "/v1/whoami", "", as["read"], claiming(user)).into(t, &got)

		if got.Name != want {
			t.Errorf("name for the user %q = %q, want %q", user, got.Name, want)
		}
	}

	if got := w.do(http.MethodPost, "/v1/leases", "{}", as["read"], claiming("operator")); got.code != http.StatusForbidden {
		t.Errorf("a change with a read token: status = %d, want 403", got.code)
	}
}

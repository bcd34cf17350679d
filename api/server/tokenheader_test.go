package server_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/access"
)

func TestATokenInItsOwnHeaderReachesTheLeaderAndNoLog(t *testing.T) {
	w, path, _ := withTokens(t)
	token, hash := tokenstore.Generate()
	writeTokens(t, path, entryFor("read", hash))
	w.options.Tokens = w.openTokens(path)
	w.build()

	leader := httptest.NewServer(w.handler)
	defer leader.Close()

	f, s := follower(t, leader.URL, w.openTokens(path))

	for sent, want := range map[string]int{token: http.StatusOK, token + "x": http.StatusUnauthorized} {
		got := f.overHTTP(s, http.MethodGet, "/v1/leases", http.NoBody, withBearer("of-a-gateway"), func(r *http.Request) { r.Header.Set(access.TokenHeader, sent) })
		if got.code != want || got.header.Get("Vary") != access.TokenHeader {
			t.Errorf("status = %d and Vary = %q, want %d and %s", got.code, got.header.Get("Vary"), want, access.TokenHeader)
		}
	}

	if logs := w.log.String() + f.log.String(); strings.Contains(logs, token) {
		t.Errorf("the token is logged:\n%s", logs)
	}
}

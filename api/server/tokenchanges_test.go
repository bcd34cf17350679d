package server_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/tokenstore"
)

func TestTokenChangesAreRecorded(t *testing.T) {
	plain, operatorHash := tokenstore.Generate()
	_, first := tokenstore.Generate()
	_, second := tokenstore.Generate()
	operator := "tokens:\n" + entryFor("operator", operatorHash)
	withNews := func(hash, access string) string {
		return operator + fmt.Sprintf("- {name: news, sha256: %s, %s}\n", hash, access)
	}
	w, path := newWorld(t), filepath.Join(t.TempDir(), "tokens.yaml")
	writeTokens(t, path, entryFor("operator", operatorHash))
	var got []string
	w.options.Tokens = w.openTokens(path)
	w.options.RecordActivity = func(e api.Activity) { got = append(got, e.Kind+" "+e.Name+": "+e.Message) }
	w.build()

	for i, step := range []struct {
		name, file string
		want       []string
	}{
		{"the first version", operator, nil},
		{"a new token", withNews(first, "scopes: [crawler]"), []string{"Token news: added"}},
		{"another scope", withNews(first, "scopes: [crawler, read]"), []string{"Token news: scopes changed"}},
		{"an invalid file", "tokens: [", nil},
		{"a file that is being rewritten", "", nil},
		{"the same scopes in another order", withNews(first, "scopes: [read, crawler]"), nil},
		{"a namespace", withNews(first, "scopes: [read, crawler], namespaces: [news]"), []string{"Token news: namespaces changed"}},
		{"another hash", withNews(second, "scopes: [crawler]"), []string{"Token news: replaced; the previous token is revoked"}},
		{"a removal", operator, []string{"Token news: revoked"}},
	} {
		// Two writes may fall in the same tick of the file system's clock.
		modified := start.Add(time.Duration(i) * time.Second)
		err := os.WriteFile(path, []byte(step.file), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		err = os.Chtimes(path, modified, modified)
		if err != nil {
			t.Fatal(err)
		}
		w.advance(time.Second)
		got = nil
		w.do(http.MethodGet, "/v1/sites", "", withBearer(plain))
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.name, diff)
		}
	}
}

package tokenstore

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/access"
)

func TestDiscoveryTokenBesideTokensFile(t *testing.T) {
	listed := "tokens:\r\n- {name: ops, sha256: " + hashToken("listed") + ", scopes: [operator]}\r\n"
	for name, tt := range map[string]struct{ file, discovery, sent, want string }{
		"discovery token":    {listed, "abc\n", "abc", DiscoveryTokenEnv},
		"listed token":       {listed, "abc", "listed", "ops"},
		"file has priority":  {listed, "listed", "listed", "ops"},
		"empty file":         {"", "abc", "abc", DiscoveryTokenEnv},
		"no token sent":      {"", "abc", "", ""},
		"variable not set":   {listed, "", "", ""},
		"file with BOM":      {"\ufeff" + listed, "", "listed", "ops"},
		"discovery with BOM": {"", "\ufeffabc", "abc", DiscoveryTokenEnv},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "tokens.yaml")
			if err := os.WriteFile(path, []byte(tt.file), 0o600); err != nil {
				t.Fatal(err)
			}

			tokens, err := Open(path, tt.discovery, slog.New(slog.DiscardHandler), clock.RealClock{})
			if err != nil {
				t.Fatal(err)
			}

			if got, ok := tokens.Find(tt.sent); got.Name != tt.want || ok != (tt.want != "") || got.Has(access.ScopeOperator) != (tt.want == "ops") {
				t.Errorf("got %+v, %t; want %q", got, ok, tt.want)
			}
		})
	}
}

package dev

import (
	"path/filepath"
	"testing"

	"example.com/fairlead/cmd/server"
	"example.com/fairlead/deploy/local"
)

func TestBannerExportsNonDefaultEnv(t *testing.T) {
	here := t.TempDir()
	t.Chdir(here)
	const indent = "\n                   export "
	for name, test := range map[string]struct{ address, dir, want string }{
		"at the defaults":          {"127.0.0.1:8090", ".fairlead", ""},
		"at another port":          {"127.0.0.1:9090", ".fairlead", indent + "FAIRLEAD_API_URL=http://127.0.0.1:9090"},
		"at all addresses":         {":9090", ".fairlead", indent + "FAIRLEAD_API_URL=http://localhost:9090"},
		"with the token elsewhere": {"127.0.0.1:8090", "state", indent + "FAIRLEAD_TOKEN_FILE=" + filepath.Join(here, "state/operator.token")},
	} {
		t.Run(name, func(t *testing.T) {
			o := devOptions{StackOptions: server.StackOptions{Options: local.Options{HTTPAddress: test.address, StateDir: filepath.Join(here, test.dir)}}}
			if got := o.clientEnv(); got != test.want {
				t.Errorf("it says %q, want %q", got, test.want)
			}
		})
	}
}

package cmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// printed returns all that a command writes to the terminal, including its error.
func printed(t *testing.T, args ...string) string {
	var out strings.Builder

	root := NewCommand("test")
	root.SetOut(&out)
	root.SetErr(&out)

	if err := execute(t.Context(), root, args); err != nil {
		reportError(&out, err)
	}

	return out.String()
}

func fileWith(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	return path
}

func TestEscapeCodesInFileNamesDoNotReachTheTerminal(t *testing.T) {
	const name, want = "a\x1b[2J\u202e", "a\ufffd[2J\ufffd"

	invalid := fileWith(t, name+".yaml", "name: web\nprun: true\n")
	unread := fileWith(t, name+".yaml", "name: web\nnamespace: web\ngit: {path: web}\n")
	malformed := fileWith(t, name+".json", `{"apiVersion": "argoproj.io/v1alpha1", "kind": "Application",`)

	for _, args := range [][]string{
		{"addon", "check", filepath.Dir(invalid), "--cache-dir", t.TempDir()},
		{"addon", "check", filepath.Dir(filepath.Dir(unread)), "--cache-dir", t.TempDir()}, // not recursive
		{"addon", "render", "-f", invalid},
		{"addon", "import", "-f", filepath.Dir(malformed), "--out", t.TempDir()},
	} {
		if out := printed(t, args...); !strings.Contains(out, want) || strings.ContainsAny(out, "\x1b\u202e") {
			t.Errorf("%q printed %q, want the name as %q", args, out, want)
		}
	}
}

func TestConfigurationErrorsNameTheLineWithAnInvisibleCharacter(t *testing.T) {
	const hint = "line 3 has a tab or a no-break space"

	for flag, list := range map[string]string{
		"--targets":   "targets:\n  - target: shop.example\n_perMinute: 60\n",
		"--providers": "providers:\n  - name: squid\n_type: kubernetes\n",
		"--tokens":    "tokens:\n  - name: shop\n_scopes: [read]\n",
		"--catalog":   "entries:\n  - id: web\n_title: Web\n",
	} {
		for _, indentation := range []string{"\t", "\u00a0\u00a0\u00a0\u00a0", "    \u00a0", "    \u202f"} {
			file := fileWith(t, "file.yaml", strings.Replace(list, "_", indentation, 1))
			if out := printed(t, "check-config", flag, file); !strings.Contains(out, hint) {
				t.Errorf("%s with %q: printed %q, want %q", flag, indentation, out, hint)
			}
		}
	}
}

//go:build verify

package e2e

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy/local/localtest"
)

var renderData = filepath.Join("internal", "addons", "render", "testdata")

// stdout returns the standard output of a command that must succeed.
func stdout(t *testing.T, name string, args ...string) string {
	t.Helper()
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...) // #nosec G204 -- the programs under test
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, &errs)
	}
	return out.String()
}

func TestAddonRenderPrintsWhatHelmPrints(t *testing.T) {
	chart, values := filepath.Join(renderData, "charts", "hooks"), filepath.Join(renderData, "values", "plain.yaml")
	for _, hooks := range []bool{false, true} {
		ours := []string{"addon", "render", "--chart", chart, "--release", "shop", "-n", "trade", "--values", values, "--kube-version", "1.30", "--api-versions", "a/v1,b/v1"}
		helmArgs := []string{"template", "shop", chart, "-n", "trade", "--include-crds", "--values", values, "--kube-version", "1.30", "--api-versions", "a/v1,b/v1"}
		if hooks {
			ours = append(ours, "--with-hooks")
		} else {
			helmArgs = append(helmArgs, "--no-hooks")
		}
		want := stdout(t, filepath.Join(localtest.Dir(t), "helm"), helmArgs...)
		if diff := cmp.Diff(want, stdout(t, program, ours...)); diff != "" {
			t.Errorf("with hooks %v (-helm +fairlead):\n%s", hooks, diff)
		}
	}
}

func TestAddonRenderExplainsInvalidArguments(t *testing.T) {
	chart := func(name string) string { return filepath.Join(renderData, "charts", name) }

	// Helm expands these aliases to 1 GB while it loads the chart.
	large := t.TempDir()
	write(t, large, map[string]string{
		"Chart.yaml":  "{apiVersion: v2, name: large, version: 1.0.0}",
		"values.yaml": "s: &s " + strings.Repeat("x", 100_000) + "\nr: [" + strings.Repeat("*s,", 10_000) + "]\n",
	})

	cases := map[string]struct {
		args []string
		says string
	}{
		"a chart past the memory limit": {args: []string{"--chart", large, "--release", "shop", "--render-memory-mib", "100"}, says: "memory limit of 100 MiB"},
		"no chart":                      {args: []string{"--release", "shop"}, says: "or --chart"},
		"no release":                    {args: []string{"--chart", chart("plain")}, says: "pass --release"},
		"a missing chart":               {args: []string{"--chart", "nowhere", "--release", "shop"}, says: "nowhere"},
		"a missing values file":         {args: []string{"--chart", chart("plain"), "--release", "shop", "--values", "nowhere.yaml"}, says: "nowhere.yaml"},
		"invalid values":                {args: []string{"--chart", chart("plain"), "--release", "shop", "--values", filepath.Join(renderData, "values", "list.yaml")}, says: "list.yaml"},
		"an invalid Kubernetes version": {args: []string{"--chart", chart("plain"), "--release", "shop", "--kube-version", "newest"}, says: "--kube-version"},
		"a missing dependency":          {args: []string{"--chart", chart("missing"), "--release", "shop"}, says: "absent 1.0.0"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			out, err := exec.CommandContext(t.Context(), program, append([]string{"addon", "render"}, c.args...)...).CombinedOutput() // #nosec G204 -- the program under test
			if err == nil || !strings.Contains(string(out), c.says) {
				t.Errorf("got %v, %q, want an error that says %q", err, out, c.says)
			}
		})
	}
}

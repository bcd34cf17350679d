package cmd

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
)

func TestHelpTyposAndCompletionIgnoreAContextAnywhere(t *testing.T) {
	s := newTerminal(t)

	for _, line := range []string{
		"--help", "-h", "help", "help addon list", "version", "addon", "addon --help", "addon list --help", "worker --help", "lease", "pool", "context",
		"token", "notify", "statsu", "addon status podinfo", "pool scal x --help", "help pool scal", "completion bash", "__complete addon li", "__complete worker --log-l",
	} {
		want, wantErr := s.run(line)
		words := strings.Fields(line)

		for i := range len(words) + 1 {
			// A shell puts the user's words between __complete and the word to complete.
			if words[0] == "__complete" && (i == 0 || i == len(words)) {
				continue
			}

			for _, flag := range []string{"--context prod", "--context=prod"} {
				with := strings.Join(slices.Insert(slices.Clone(words), i, flag), " ")
				if got, err := s.run(with); got != want || fmt.Sprint(err) != fmt.Sprint(wantErr) {
					t.Errorf("%s: error = %v, output:\n%.300s\nwant %v, and:\n%.300s", with, err, got, wantErr, want)
				}
			}
		}
	}
}

func TestACommandThatActsUsesAContextOrRefusesIt(t *testing.T) {
	walk(NewCommand("test"), func(cmd *cobra.Command) {
		path := strings.Fields(cmd.CommandPath())[1:]
		onlyPrints := len(path) == 0 || slices.Contains([]string{"help", "completion", "version"}, path[0])
		isGroup := cmd.HasSubCommands() && cmd.Use == cmd.Name()

		if onlyPrints || isGroup || !cmd.Flag(contexts.Flag).Hidden {
			return
		}

		want := "`" + cmd.CommandPath() + "` does not act on a context; omit --context"
		if ran, err := dryRun(t, append(path, "--context", "prod")...); ran || fmt.Sprint(err) != want {
			t.Errorf("ran = %t, error = %v; want %s", ran, err, want)
		}
	})
}

func TestAForgottenContextIsTheFirstRemedy(t *testing.T) {
	s := newTerminal(t)
	t.Setenv(cli.EnvURL, "")

	var cause error = syscall.ECONNREFUSED

	// No request is sent, because something may listen at the default address.
	explain := func(needsURL bool, args ...string) string {
		var connection cli.Connection

		cmd := &cobra.Command{}
		connection.AddFlags(cmd.Flags())

		if err := cmd.ParseFlags(args); err != nil {
			t.Fatal(err)
		}

		if needsURL {
			_, _ = contexts.WithURL(cmd)
		}

		return connection.Explain(cause).Error()
	}

	for current, want := range map[string]string{
		"":             "pass --context with a kubeconfig's context;",
		"prod-eu":      "pass `--context prod-eu` for your kubeconfig's current context;",
		"bob's $stage": "pass `--context 'bob'\\''s $stage'` for",
	} {
		s.write(os.Getenv("KUBECONFIG"), fmt.Sprintf("current-context: %q\ncontexts: [{name: %q, context: {}}]", current, cmp.Or(current, "other")))

		if got := explain(false); !strings.HasPrefix(got, "nothing listens at "+cli.DefaultURL+"; with the chart, "+want) || strings.Contains(got, "helm") {
			t.Errorf("error = %s, want first %s", got, want)
		}
	}

	// `fairlead console` may be what listens there.
	cause = client.ErrUnauthorized

	if got := explain(false); !strings.Contains(got, "pass `--context") && !strings.Contains(got, "pass --context") {
		t.Errorf("error = %s, want one that offers --context", got)
	}

	for _, got := range []string{explain(true), explain(false, "--api-url", cli.DefaultURL)} {
		if strings.Contains(got, "--context") {
			t.Errorf("error = %s, want none that offers --context", got)
		}
	}
}

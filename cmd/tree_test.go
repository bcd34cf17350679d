package cmd

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func walk(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		walk(sub, visit)
	}
}

// dryRun executes a command line on a new tree, in which no command does anything. It reports whether one would have.
func dryRun(t *testing.T, args ...string) (ran bool, err error) {
	root := NewCommand("test")
	root.PersistentPreRunE = nil
	walk(root, func(cmd *cobra.Command) {
		if cmd.Runnable() {
			cmd.RunE = func(*cobra.Command, []string) error {
				ran = true
				return nil
			}
		}
		// A missing flag must not hide that a typo is accepted.
		cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Annotations = nil })
	})
	root.SetOut(io.Discard)
	root.SetErr(io.Discard)
	err = execute(t.Context(), root, args)
	return ran, err
}

func TestATypoAnywhereRunsNothingAndFails(t *testing.T) {
	walk(NewCommand("test"), func(cmd *cobra.Command) {
		path := strings.Fields(cmd.CommandPath())[1:]
		typos := [][]string{{"--no-such-flag"}}
		for _, sub := range cmd.Commands() {
			typos = append(typos, []string{sub.Name() + "x", "name", "0"})
			if cmd.Use == cmd.Name() {
				typos = append(typos, []string{sub.Name() + "x"})
			}
		}
		// Unless it takes a list, a command has at most as many arguments as its usage line has words.
		if !strings.Contains(cmd.Use, "...") {
			typos = append(typos, slices.Repeat([]string{"extra"}, len(strings.Fields(cmd.Use))))
		}
		for _, typo := range typos {
			args := slices.Concat(path, typo)
			if ran, err := dryRun(t, args...); ran || err == nil {
				t.Errorf("fairlead %s: ran = %t, error = %v; want only an error", strings.Join(args, " "), ran, err)
			}
		}
	})
}

func TestAnUnknownCommandGetsASuggestion(t *testing.T) {
	for _, line := range []string{"pool scal x 0", "help pool scal", "pool scal x --help"} {
		const want = `unknown command "scal" for "fairlead pool"; did you mean scale?`
		if _, err := dryRun(t, strings.Fields(line)...); err == nil || err.Error() != want {
			t.Errorf("%s: error = %v, want %s", line, err, want)
		}
	}
	for _, line := range []string{"pool", "pool scale x 0", "help", "help pool scale", "completion bash", "sites shop.example"} {
		if ran, err := dryRun(t, strings.Fields(line)...); !ran || err != nil {
			t.Errorf("%s: ran = %t, error = %v; want it to run", line, ran, err)
		}
	}
}

func TestHelpGroupsEveryCommand(t *testing.T) {
	var others []string
	for _, cmd := range NewCommand("test").Commands() {
		if cmd.GroupID == "" && !cmd.Hidden {
			others = append(others, cmd.Name())
		}
	}
	if diff := cmp.Diff([]string{"completion", "help", "version"}, others); diff != "" {
		t.Errorf("commands without a group in groups.go (-want +got):\n%s", diff)
	}
}

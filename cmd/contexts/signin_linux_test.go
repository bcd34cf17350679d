package contexts

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// useTerminal makes a pseudoterminal the process's input, and returns its keyboard.
func useTerminal(t *testing.T) *os.File {
	keyboard, terminal := testutil.OpenPTY(t)

	original := os.Stdin
	os.Stdin = terminal

	t.Cleanup(func() { os.Stdin = original })

	return keyboard
}

func TestTwoPromptsTakeTurnsWhileASilentPluginsClusterProceeds(t *testing.T) {
	keyboard := useTerminal(t)
	w := newWorkstation(t)

	// A plugin fails if the other is prompting, or if it gets the other's answer.
	prompt := func(name string) string {
		return fmt.Sprintf(`test -t 0 && mkdir %s && read code && rmdir %[1]s && test "$code" = %s || exit 1; token=eu.operator`, filepath.Join(os.Getenv("XDG_CONFIG_HOME"), "prompting"), name)
	}

	runs := map[string]func() int{
		"always":   w.addPlugin("always", always, prompt("always")),
		"optional": w.addPlugin("optional", ifAvailable, prompt("optional")),
		"silent":   w.addPlugin("silent", ifAvailable, "token=eu.operator"),
	}

	for name := range runs {
		w.server.Server += name
		w.add(name, name, "team-1")
	}

	done := make(chan struct{})

	go func() {
		defer close(done)

		w.want("always", "optional", "silent")
	}()

	wantAction := func(want string) {
		select {
		case got := <-w.acted:
			if got != want {
				t.Errorf("acted on %s, want %s", got, want)
			}
		case <-done:
		}
	}

	wantAction("silent")

	announcement := regexp.MustCompile(`(\w+): signing in with sh\n`)

	for turn := range 2 {
		var turns [][]string

		eventually.Sees(t, "the next turn is announced", 30*time.Second, func() (bool, string) {
			turns = announcement.FindAllStringSubmatch(w.stderr.String(), -1)

			return len(turns) == turn+1, w.stderr.String()
		})

		_, _ = fmt.Fprintln(keyboard, turns[turn][1])
		wantAction(turns[turn][1])
	}

	<-done

	for name, want := range map[string]int{"always": 1, "optional": 2, "silent": 1} {
		if got := runs[name](); got != want {
			t.Errorf("the plugin %s ran %d times, want %d", name, got, want)
		}
	}
}

package linediff_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aymanbagabas/go-udiff"

	"example.com/fairlead/internal/pkg/linediff"
	"example.com/fairlead/internal/pkg/testutil"
)

func TestDiffIsAsShortAsGits(t *testing.T) {
	testutil.NeedsPrograms(t, "git")

	setting := func(i int) string { return fmt.Sprint("setting ", i) }
	repeated := func(i int) string { return fmt.Sprint("type ", i%7) }
	cases := map[string][2]string{
		"scattered changes":      {textOf(4000, setting), textOf(4000, every(40, setting, repeated))},
		"more than 65,536 lines": {textOf(70_000, setting), textOf(70_000, every(40, setting, func(i int) string { return setting(i + 7) }))},
		"repeated lines":         {textOf(50_000, repeated), textOf(50_000, every(100, repeated, func(i int) string { return repeated(i + 3) }))},
		"a rewrite":              {textOf(50_000, setting), textOf(50_000, repeated)},
		"a creation":             {"", "a\nb\n"},
		"a deletion":             {"a\nb\n", ""},
		"no final line break":    {"a\nb", "a\nb\nb"},
	}

	random := rand.New(rand.NewPCG(1, 2))
	letter := func(int) string { return string(rune('a' + random.IntN(4))) }

	for i := range 60 {
		cases[fmt.Sprint("random ", i)] = [2]string{textOf(random.IntN(i+3), letter), textOf(random.IntN(i+3), letter)}
	}

	for name, texts := range cases {
		before := texts[0]
		after := texts[1]

		if got, err := udiff.Apply(before, linediff.Edits(before, after)); err != nil || got != after {
			t.Errorf("%s: the edits do not lead to the new text: %v", name, err)
		}

		if got, want := changedLines(linediff.Unified("a", "b", before, after)), changedLines(gitDiff(t, before, after)); got > want {
			t.Errorf("%s: the diff has %d changed lines, want at most git's %d", name, got, want)
		}
	}
}

func textOf(lines int, line func(i int) string) string {
	var b strings.Builder
	for i := range lines {
		b.WriteString(line(i) + "\n")
	}

	return b.String()
}

// every takes each nth line from changed, and the others from usual.
func every(n int, usual, changed func(int) string) func(int) string {
	return func(i int) string {
		if i%n == 0 {
			return changed(i)
		}

		return usual(i)
	}
}

// changedLines includes the two lines of the header.
func changedLines(diff string) int {
	return strings.Count("\n"+diff, "\n-") + strings.Count(diff, "\n+")
}

func gitDiff(t *testing.T, before, after string) string {
	t.Helper()

	dir := t.TempDir()
	for name, text := range map[string]string{"a": before, "b": after} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	git := exec.CommandContext(t.Context(), "git", "-C", dir, "diff", "--no-index", "--no-color", "--no-ext-diff", "a", "b")

	// git exits with 1 if the files differ.
	out, err := git.Output()
	if err != nil && git.ProcessState.ExitCode() != 1 {
		t.Fatal(err)
	}

	return string(out)
}

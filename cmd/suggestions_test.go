package cmd

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var (
	// suggestion matches a command in backticks or HTML, or on an indented line, up to the end of its literal text.
	suggestion = regexp.MustCompile("(?m)(?:[`>]|^  |`  |\\\\n  )fairlead ([a-z][^`\"<|#;\\\\\n]*)")
	longFlag   = regexp.MustCompile(` --([a-z][a-z0-9-]*)`)
	plainWord  = regexp.MustCompile(`^[a-z-]+$`)
)

func TestSuggestedCommandsAndFlagsExist(t *testing.T) {
	root := NewCommand("test")
	source := os.DirFS("..")
	checked := 0

	visit := func(file string, _ fs.DirEntry, err error) error {
		isTest := strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/")
		if err != nil || isTest || !slices.Contains([]string{".go", ".html", ".txt", ".yaml"}, path.Ext(file)) {
			return err
		}

		text, err := fs.ReadFile(source, file)
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, "fairlead ") {
				continue
			}

			for _, match := range suggestion.FindAllStringSubmatch(line, -1) {
				checked++

				if word := unknownWord(root, match[1]); word != "" {
					t.Errorf("%s suggests `fairlead %s`, but %s does not exist", file, match[1], word)
				}
			}
		}

		return err
	}

	for _, dir := range []string{"activities", "api", "cmd", "deploy/charts", "internal", "starter", "temporal", "worker", "workflows"} {
		if err := fs.WalkDir(source, dir, visit); err != nil {
			t.Fatal(err)
		}
	}

	if checked < 200 {
		t.Errorf("found %d suggestions, want at least 200", checked)
	}

	for line, want := range map[string]string{"pool sett x": "sett", "pool set x --no-such": "--no-such", "connect -- curl --fail": ""} {
		if got := unknownWord(root, line); got != want {
			t.Errorf("%s: unknown word = %q, want %q", line, got, want)
		}
	}
}

// unknownWord returns the first subcommand or flag of a command line that does not exist, or "".
func unknownWord(root *cobra.Command, line string) string {
	line, _, _ = strings.Cut(strings.ReplaceAll(line, "{{", " {{"), " -- ")

	cmd, rest, _ := root.Find(strings.Fields(line))

	isGroup := cmd.HasSubCommands() && cmd.Use == cmd.Name()
	if isGroup && len(rest) > 0 && plainWord.MatchString(rest[0]) && rest[0][0] != '-' {
		return rest[0]
	}

	cmd.InitDefaultHelpFlag()

	for _, flag := range longFlag.FindAllStringSubmatch(line, -1) {
		if cmd.Flag(flag[1]) == nil {
			return "--" + flag[1]
		}
	}

	return ""
}

package cmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestHelpStartsWithTheUsageAndAnExample(t *testing.T) {
	walk(NewCommand("test"), func(cmd *cobra.Command) {
		if cmd.Hidden {
			return
		}

		help := printed(t, append(strings.Fields(cmd.CommandPath())[1:], "--help")...)
		paragraphs := strings.Split(help, "\n\n")

		hasUsage := strings.HasPrefix(help, "Usage:\n  "+cmd.CommandPath())
		hasExample := strings.HasPrefix(paragraphs[1], "Examples:\n  ") && strings.Contains(paragraphs[1], cmd.Name())

		if !hasUsage || !hasExample || !strings.Contains(help, "\nRules: docs/") || !strings.Contains(help, "--log-level level") {
			t.Errorf("the help of %s lacks the usage, an example, the rules or the flags:\n%s", cmd.CommandPath(), help)
		}

		if strings.Contains(help, "[=true") || strings.Contains(help, "(default false)") {
			t.Errorf("the help of %s shows the value of a boolean flag:\n%s", cmd.CommandPath(), help)
		}
	})
}

func TestHelpLinksToPagesThatExist(t *testing.T) {
	root := NewCommand("test")

	for command, link := range rulePages {
		if cmd, _, _ := root.Find(strings.Fields(command)[1:]); cmd.CommandPath() != command {
			t.Errorf("%s has rules, but is not a command", command)
		}

		file, anchor, _ := strings.Cut(link, "#")
		page, err := os.ReadFile(filepath.Join("..", "docs", file))
		heading := "# " + strings.ReplaceAll(anchor, "-", " ") + "\n"

		if err != nil || anchor != "" && !strings.Contains(strings.ToLower(string(page)), heading) {
			t.Errorf("%s links to %s, which does not exist: %v", command, link, err)
		}
	}
}

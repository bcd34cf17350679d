package gitsync

import (
	"strings"
	"testing"
)

func TestIntentOfSquashedMessages(t *testing.T) {
	const (
		uninstall = "Remove web\n\nFairlead-Uninstall: web"
		revert    = "Revert \"Remove web\"\n\nThis reverts commit 1a2b3c4."
		title     = "addons: uninstall web [Fairlead-Uninstall: web]"
		plain     = "Stop managing web"
	)
	joined := func(messages ...string) string { return strings.Join(messages, "\n\n") + "\n" }
	github := func(messages ...string) string {
		return "Clean up (#7)\n\n* " + strings.Join(messages, "\n\n* ") + "\n\n---------\n\nCo-authored-by: A <a@example.com>\n"
	}
	for name, test := range map[string]struct {
		message string
		want    intent
	}{
		"only the trailer":             {"Fairlead-Uninstall: db, web", intentUninstall},
		"title, GitLab":                {title, intentUninstall},
		"title and description":        {joined(title+" (#7)", "### Add-on check", "Changed: 1."), intentUninstall},
		"title of another add-on":      {"[Fairlead-Uninstall: website]", intentRetain},
		"title in the body":            {joined(plain, "Replaces "+title), intentRetain},
		"title, reverted":              {`Merge pull request 'Revert "` + title + `"' (#8)`, intentRetain},
		"title, withdrawn":             {title + github(uninstall, revert, plain), intentUnclear},
		"another add-on":               {uninstall + "site", intentRetain},
		"signed off":                   {joined(uninstall, "Signed-off-by: A <a@example.com>", "(cherry picked from commit 1a2b3c4)"), intentUninstall},
		"revert of the install":        {joined(revert, "Fairlead-Uninstall: web"), intentUninstall},
		"GitHub, withdrawn":            {github(uninstall, revert, plain), intentUnclear},
		"GitHub, withdrawn, CRLF":      {strings.ReplaceAll(github(uninstall, "Oops", plain), "\n", "\r\n"), intentUnclear},
		"GitHub, requested last":       {github(plain, revert, uninstall), intentUninstall},
		"GitHub, requested again":      {github(uninstall, revert, uninstall), intentUninstall},
		"GitHub, one later commit":     {github(uninstall, "Update the docs\n\nThey mention web.\n\nTwice."), intentUninstall},
		"rebase, withdrawn":            {joined(uninstall, "Oops", plain), intentUnclear},
		"git log order, withdrawn":     {joined(plain, revert, uninstall), intentUnclear},
		"added to the squashed commit": {"Squashed commit of the following:\n\n" + strings.Repeat("commit "+strings.Repeat("a", 40)+"\n\n    Work\n\n", 3) + "Fairlead-Uninstall: web\n", intentUninstall},
	} {
		if got := intentOf(test.message, "web"); got != test.want {
			t.Errorf("%s: intent %d, want %d", name, got, test.want)
		}
	}
}

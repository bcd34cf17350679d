package poolcli

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"example.com/fairlead/internal/proxies/pools"
)

func TestPlaceholdersNeedRotating(t *testing.T) {
	for _, tt := range []struct{ list, flag, want string }{
		{"a.example:80:u-{session}:p", "--rotating=false", "the login of http://***@a.example:80 has the placeholder {session}; pass --rotating"},
		{"a.example:80:u-{session}:p", "--rotating", "<nil>"},
		{"a.example:80:u:p{x}", "--dry-run", "<nil>"},
	} {
		cmd := Command()
		cmd.SetArgs([]string{"import", "vendor", "-", "--dry-run", "--kubeconfig=missing", tt.flag})
		cmd.SetIn(strings.NewReader(tt.list))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if got := fmt.Sprint(cmd.Execute()); got != tt.want {
			t.Errorf("%s %s: got %q, want %q", tt.list, tt.flag, got, tt.want)
		}
	}
}

func TestDryRunSaysThatPlaceholdersMarkANewPool(t *testing.T) {
	for _, tt := range []struct {
		list, flag string
		marked     bool
	}{
		{"a.example:80:u-{session}:p", "--dry-run", true},
		{"a.example:80", "--login=u-{country=us}:p", true},
		{"a.example:80:u-{session}:p", "--rotating", false},
		{"a.example:80:u:p{x}", "--dry-run", false},
	} {
		var out strings.Builder

		cmd := Command()
		cmd.SetArgs([]string{"import", "vendor", "-", "--dry-run", "--kubeconfig=missing", tt.flag})
		cmd.SetIn(strings.NewReader(tt.list))
		cmd.SetOut(&out)
		cmd.SetErr(io.Discard)

		if err := cmd.Execute(); err != nil || strings.Contains(out.String(), "marked as rotating") != tt.marked {
			t.Errorf("%s %s: printed %q (%v), want marked = %t", tt.list, tt.flag, &out, err, tt.marked)
		}
	}
}

func TestErrorMessagesAreNotImported(t *testing.T) {
	for list, refused := range map[string]bool{"error:429\n": true, "denied:403": true, "squid:3128": false, "error.example:429": false} {
		cmd := Command()
		cmd.SetArgs([]string{"import", "vendor", "-", "--dry-run", "--kubeconfig=missing"})
		cmd.SetIn(strings.NewReader(list))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.Execute(); (err != nil) != refused || refused && !strings.Contains(err.Error(), "looks like an error message") {
			t.Errorf("%q: got %v, want refused = %t", list, err, refused)
		}
	}
}

func TestScriptNeedsYesWhereverATerminalAsks(t *testing.T) {
	much := pools.Change{Removed: 4, Retained: 6}

	for name, tt := range map[string]struct {
		importer importer
		change   pools.Change
		// refusal is the error in a script, or "" if the import needs no confirmation.
		refusal string
	}{
		"a little": {change: pools.Change{Removed: 3, Retained: 7}},
		"--yes":    {importer: importer{yes: true}, change: much},
		"--add":    {importer: importer{add: true}, change: much},
		"much":     {change: much, refusal: "removes 4 of the pool's 10 proxies, with their logins. To confirm that, pass --yes. To add to the pool instead, pass --add"},
		"a link":   {importer: importer{link: "https://a.example"}, change: much, refusal: "list of 4 proxies with the link. To confirm that, pass --yes"},
	} {
		i := tt.importer
		i.out = io.Discard

		if err := i.confirm(tt.change); (err != nil) != (tt.refusal != "") || !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%s in a script: error = %v, want %q", name, err, tt.refusal)
		}

		i.ask = func() error { return errors.New("canceled") }

		if asked := i.confirm(tt.change) != nil; asked != (tt.refusal != "") {
			t.Errorf("%s at a terminal: asked = %t, want %t", name, asked, !asked)
		}
	}
}

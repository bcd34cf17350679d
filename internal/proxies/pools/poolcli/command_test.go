package poolcli

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestPlaceholdersNeedRotating(t *testing.T) {
	for _, tt := range []struct{ list, flag, want string }{
		{"a.example:80:u-{session}:p", "--dry-run", "the login of http://***@a.example:80 has the placeholder {session}; pass --rotating"},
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

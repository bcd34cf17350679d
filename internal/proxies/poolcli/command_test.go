package poolcli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/localserver"
)

func TestPlaceholdersNeedRotating(t *testing.T) {
	for _, tt := range []struct{ list, flag, want string }{
		{"a.example:80:u-{session}:p", "--dry-run", "the login of http://***@a.example:80 has the placeholder {session}; pass --rotating"},
		{"a.example:80:u-{session}:p", "--rotating", "<nil>"},
		{"a.example:80:u:p{x}", "--dry-run", "<nil>"},
	} {
		cmd := Command()
		cmd.SetArgs([]string{"import", "vendor", "-", "--dry-run", tt.flag})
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
		cmd.SetArgs([]string{"import", "vendor", "-", "--dry-run"})
		cmd.SetIn(strings.NewReader(list))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.Execute(); (err != nil) != refused || refused && !strings.Contains(err.Error(), "looks like an error message") {
			t.Errorf("%q: got %v, want refused = %t", list, err, refused)
		}
	}
}

func TestProxyURLHasTheGatewayOfTheServerThatGotTheList(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	if _, err := localserver.Announce(t.TempDir(), localserver.Server{PID: os.Getpid(), Kubeconfig: "/state/kubeconfig", Gateway: "https://proxy.example:9000"}); err != nil {
		t.Fatal(err)
	}
	const local, unknown = "https://pool%3Dns%2Fv:TOKEN@proxy.example:9000\n", "http://pool%3Dns%2Fv:TOKEN@127.0.0.1:8091\n"
	for _, tt := range []struct{ flag, variable, want string }{{"", "", local}, {"", "/state/kubeconfig", local}, {"other", "", unknown}, {"", "other", unknown}} {
		t.Setenv("KUBECONFIG", tt.variable)
		var out strings.Builder
		i := importer{kubeconfig: tt.flag, out: &out}
		i.Namespace, i.Name = "ns", "v"
		i.printProxyURL()
		if !strings.HasSuffix(out.String(), " "+tt.want) {
			t.Errorf("%+v: got %q", tt, &out)
		}
	}
}

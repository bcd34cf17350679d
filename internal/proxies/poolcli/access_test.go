package poolcli

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/cli"
	"example.com/fairlead/api/client"
)

func TestAConfiguredAPIThatIsDownIsNotReplacedByTheKubeconfig(t *testing.T) {
	t.Setenv(cli.EnvURL, "")
	t.Setenv(cli.EnvTokenFile, "")

	for flag, want := range map[string]bool{"--": true, "--api-url=http://localhost": false, "--token-file=token": false} {
		a := newAccess()
		cmd := &cobra.Command{}
		a.addFlags(cmd)

		if err := cmd.ParseFlags([]string{flag}); err != nil {
			t.Fatal(err)
		}

		if got := a.hasNoAPI(cmd, a.Explain(syscall.ECONNREFUSED)); got != want {
			t.Errorf("%s: hasNoAPI = %t, want %t", flag, got, want)
		}
	}
}

func TestAPoolOfTheSameNameDoesNotIdentifyACluster(t *testing.T) {
	clusterWith := func(uid string) *client.Client {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"pools": [{"namespace": "default", "name": "vendor", "uid": %q}]}`, uid)
		}))
		t.Cleanup(s.Close)

		api, err := client.New(client.Options{URL: s.URL})
		if err != nil {
			t.Fatal(err)
		}

		return api
	}

	for uid, want := range map[string]bool{"one": true, "other": false, "": false} {
		if got := shareAPool(t.Context(), clusterWith(uid), clusterWith("one")); got != want {
			t.Errorf("UID %q: shareAPool = %t, want %t", uid, got, want)
		}
	}
}

func TestWithoutAnAPIOnlyAnExplicitKubeconfigRemovesProxies(t *testing.T) {
	t.Setenv(cli.EnvURL, "")
	t.Setenv(cli.EnvTokenFile, "")
	t.Setenv("KUBECONFIG", os.DevNull)

	a := newAccess()
	a.removes = func() bool { return true }

	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	a.addFlags(cmd)

	err := a.runs(func(context.Context, *client.Client, *cobra.Command, []string) error {
		a.TokenFile = "" // the developer's machine may run a server

		return syscall.ECONNREFUSED
	})(cmd, nil)
	if err == nil || !strings.Contains(err.Error(), "pass --kubeconfig") {
		t.Errorf("error = %v, want a request for --kubeconfig", err)
	}
}

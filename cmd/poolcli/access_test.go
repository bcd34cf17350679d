package poolcli

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

func TestTheKubeconfigIsOnlySuggestedIfThereIsNoAPI(t *testing.T) {
	t.Setenv(cli.EnvURL, "")
	t.Setenv(cli.EnvTokenFile, "")

	for flag, want := range map[string]bool{"--": true, "--api-url=http://localhost": false, "--token-file=token": false} {
		a := newAccess()
		cmd := &cobra.Command{}
		a.addFlags(cmd)

		if err := cmd.ParseFlags([]string{flag}); err != nil {
			t.Fatal(err)
		}

		cmd.SetContext(t.Context())

		given := a.TokenFile
		err := a.runs(func(context.Context, *client.Client, *cobra.Command, []string) error {
			a.TokenFile = given // the developer's machine may run a server

			return syscall.ECONNREFUSED
		})(cmd, nil)

		if err == nil || strings.Contains(err.Error(), "pass --kubeconfig") != want {
			t.Errorf("%s: error = %v, want one that suggests --kubeconfig: %t", flag, err, want)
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

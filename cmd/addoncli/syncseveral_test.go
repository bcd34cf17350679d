package addoncli

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/contexts"
)

func TestSyncDoesNotPromptWhileACredentialPluginMayReadTheAnswer(t *testing.T) {
	s := syncOptions{commands: commands{terminal: func(any) bool { return true }}}
	clusters := []*contexts.Cluster{{}, {Err: fmt.Errorf("sign in: %w", contexts.ErrTerminalBusy)}}

	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	cmd.SetIn(strings.NewReader("y\n"))
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)

	err := s.confirmSeveral(cmd, clusters, []clusterPlan{{Plan: &client.Plan{}}, {Row: clusters[1].Row()}})
	if want := "cannot prompt for confirmation; pass --yes"; fmt.Sprint(err) != want {
		t.Errorf("error = %v, want %s", err, want)
	}
}

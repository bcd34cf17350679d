package temporal

import (
	"context"
	"fmt"
	"path/filepath"

	"go.temporal.io/api/operatorservice/v1"
	"go.temporal.io/sdk/client"

	"example.com/fairlead/temporal/wire"
)

// CLI is the file name of the official Temporal CLI. Start falls back to the CLI's development server if
// Options.BinDir does not contain Fairlead's own server, temporal-devserver.
const CLI = "temporal"

// cliCommand returns the command line that runs the CLI's development server. Its flags reproduce the defaults of
// Fairlead's own server, temporal-devserver.
func (o Options) cliCommand() []string {
	line := []string{
		filepath.Join(o.BinDir, CLI), "server", "start-dev",
		"--sqlite-pragma=journal_mode=WAL", "--sqlite-pragma=synchronous=NORMAL",
		"--dynamic-config-value=frontend.enableServerVersionCheck=false",
		"--dynamic-config-value=frontend.namespaceRPS.visibility=1000",
		// Each namespace has an internal worker that runs its Schedules, and calls to a Schedule block until that
		// worker has started. By default, the server starts only ten of these workers per second.
		"--dynamic-config-value=worker.perNamespaceWorkerStartRate=1000",
	}
	// Raise the poll rate of the server's internal task queues. The default of 20 polls a second delays each task
	// by up to 50 ms.
	for _, queue := range []string{"transfer", "timer", "visibility", "outbound"} {
		line = append(line, "--dynamic-config-value=history."+queue+"ProcessorMaxPollRPS=2000")
	}
	return line
}

// cliReady succeeds once the search attributes exist, which is the CLI's last start-up step.
func (s *Server) cliReady(ctx context.Context) error {
	c, err := s.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	list, err := c.OperatorService().ListSearchAttributes(ctx, &operatorservice.ListSearchAttributesRequest{Namespace: client.DefaultNamespace})
	if err != nil {
		return err
	}
	for _, a := range wire.SearchAttributes() {
		if _, ok := list.GetCustomAttributes()[a.GetName()]; !ok {
			return fmt.Errorf("search attribute %s is not registered", a.GetName())
		}
	}
	return nil
}

package addoncli

import (
	"time"

	"github.com/spf13/cobra"
)

// CommandsOf is Commands with custom timeouts and terminal detection.
func CommandsOf(retryTimeout, poll, reconcileWait time.Duration, terminal func(any) bool) []*cobra.Command {
	return commands{retryTimeout: retryTimeout, poll: poll, reconcileWait: reconcileWait, terminal: terminal}.all()
}

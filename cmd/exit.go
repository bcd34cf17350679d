package cmd

import (
	"errors"
	"fmt"
	"io"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/addoncli"
	"example.com/fairlead/cmd/leasecli"
	"example.com/fairlead/internal/pkg/text"
)

// reportError prints err and returns the exit code. The exit code of a command run by `lease exec` is passed
// through without a message.
func reportError(w io.Writer, err error) int {
	var ended *leasecli.Ended
	if errors.As(err, &ended) {
		return ended.Code
	}

	// These changes are not on the GitSync's branch, so a script must not take them for a success.
	const exitProposed, exitPausedLocally = 3, 4

	if apiErr, ok := errors.AsType[*client.Error](err); ok && apiErr.Proposal != nil {
		_, _ = fmt.Fprintln(w, text.Printable(apiErr.Message))
		return exitProposed
	}

	_, _ = fmt.Fprintln(w, "fairlead:", text.Printable(err.Error()))

	if errors.Is(err, addoncli.ErrPausedLocally) {
		return exitPausedLocally
	}

	return 1
}

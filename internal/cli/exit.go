package cli

import (
	"errors"
	"fmt"
	"io"

	"example.com/fairlead/api/leasecli"
)

// reportError prints err and returns the exit code. The exit code of a command run by `lease exec` is passed
// through without a message.
func reportError(w io.Writer, err error) int {
	var ended *leasecli.Ended
	if errors.As(err, &ended) {
		return ended.Code
	}
	_, _ = fmt.Fprintln(w, "fairlead:", err)
	return 1
}

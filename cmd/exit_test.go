package cmd

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"example.com/fairlead/cmd/leasecli"
)

func TestLeaseExecExitCodePassesThrough(t *testing.T) {
	for name, test := range map[string]struct {
		err    error
		code   int
		output string
	}{
		"the command's own": {fmt.Errorf("exec: %w", &leasecli.Ended{Code: 42}), 42, ""},
		"anything else":     {errors.New("no proxy"), 1, "fairlead: no proxy\n"},
	} {
		t.Run(name, func(t *testing.T) {
			var output strings.Builder
			if code := reportError(&output, test.err); code != test.code || output.String() != test.output {
				t.Errorf("code %d, %q", code, output.String())
			}
		})
	}
}

package leasecli

import (
	"fmt"
	"time"
)

const (
	listHint = "; see fairlead lease ls"
	// maxCount is the API's limit of leases per request.
	maxCount = 100
)

// wholeSeconds validates a duration flag. The API accepts only whole seconds.
func wholeSeconds(flag string, d, least time.Duration) error {
	if d < least || d%time.Second != 0 {
		return fmt.Errorf("--%s is %s; it must be a whole number of seconds, at least %s", flag, d, least)
	}
	return nil
}

// check validates --count and --at-least.
func (g *getOptions) check(given func(flag string) bool) error {
	switch {
	case given(flagAtLeast) && !given(flagCount):
		return fmt.Errorf("--%s requires --%s", flagAtLeast, flagCount)
	case given(flagCount) && (g.count < 1 || g.count > maxCount):
		return fmt.Errorf("--%s is %d; it must be between 1 and %d", flagCount, g.count, maxCount)
	case given(flagAtLeast) && (g.atLeast < 1 || g.atLeast > g.count):
		return fmt.Errorf("--%s is %d; it must be between 1 and %d (--%s)", flagAtLeast, g.atLeast, g.count, flagCount)
	}
	return nil
}

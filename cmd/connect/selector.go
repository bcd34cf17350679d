package connect

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"example.com/fairlead/internal/proxies/gateway"
)

// applySelector converts --selector to options of the gateway's user name.
func (o *options) applySelector() error {
	for _, name := range slices.Sorted(maps.Keys(o.selector)) {
		value := o.selector[name]
		option, err := gateway.SelectorOption(name, value)

		switch {
		case err != nil:
			return fmt.Errorf("--selector %q: %w", name+"="+value, err)
		case name != "pool":
			o.selected += "," + option
		case o.pool != "":
			return errors.New("--pool and --selector both name a pool; omit one")
		case strings.ContainsAny(value, ",:|> "):
			return fmt.Errorf("--selector %q must name one pool; for several, use --pool", name+"="+value)
		default:
			// The API checks this pool before the command starts.
			o.pool = value
		}
	}

	return nil
}

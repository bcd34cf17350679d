package cli

import "github.com/spf13/pflag"

// AddSelectorFlag registers --selector, which chooses proxies by their attributes.
func AddSelectorFlag(f *pflag.FlagSet, selector *map[string]string) {
	f.StringToStringVar(selector, "selector", nil, "required proxy `attributes`, such as region=eu,tier=fast; repeatable")
}

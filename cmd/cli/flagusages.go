package cli

import "github.com/spf13/pflag"

// FlagUsages is like flags.FlagUsages, but prints a boolean flag as --wait, and not as --wait[=true|false].
func FlagUsages(flags *pflag.FlagSet) string {
	var shown pflag.FlagSet

	flags.VisitAll(func(f *pflag.Flag) {
		copied := *f
		if f.Value.Type() == "bool" {
			copied.Value = valueless{f.Value}
		}

		shown.AddFlag(&copied)
	})

	return shown.FlagUsages()
}

// valueless has the one type for which pflag prints no value.
type valueless struct{ pflag.Value }

func (valueless) Type() string { return "boolfunc" }

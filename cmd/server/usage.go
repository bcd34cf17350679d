package server

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/fairlead/cmd/cli"
)

// commonFlags are those that docs/operations/server.md uses, in the order of the help.
var commonFlags = []string{
	"http-address", "tls-cert-file", "tls-key-file", "gateway-address", "gateway-tls-cert", "gateway-tls-key", flagPlaintext,
	"console-url", "state-dir", "keep-backups", "temporal-max-size", "access-log",
}

// printUsage prints the end of the help, with the common flags before the dozens of others.
func printUsage(cmd *cobra.Command) error {
	var common, other pflag.FlagSet
	for _, name := range commonFlags {
		common.AddFlag(cmd.Flag(name))
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if common.Lookup(f.Name) == nil {
			other.AddFlag(f)
		}
	})
	_, err := fmt.Fprintf(cmd.OutOrStderr(), "\nCommon Flags:\n%s\nOther Flags:\n%s\nGlobal Flags:\n%s",
		cli.FlagUsages(&common), cli.FlagUsages(&other), cli.FlagUsages(cmd.InheritedFlags()))

	return err
}

package cmd

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/app"
	"example.com/fairlead/cmd/app/chartsecrets"
)

func checkConfigCommand() *cobra.Command {
	var (
		files    app.Files
		generate []string
	)

	cmd := &cobra.Command{
		Use:     "check-config",
		Short:   "Validate configuration files",
		Long:    "Loads the files as the worker and the API do. It reads no credential, and contacts no provider.\nThe Helm chart runs it before each upgrade.",
		Example: "  fairlead check-config --providers providers.yaml --targets targets.yaml",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if files == (app.Files{}) {
				return errors.New("name a file with --providers, --targets, --tokens or --catalog")
			}

			warnings, err := files.Check(slog.Default())
			for _, warning := range warnings {
				cmd.PrintErrln("warning:", warning)
			}

			if err := errors.Join(err, chartsecrets.Check(generate)); err != nil {
				return err
			}

			_, err = fmt.Fprintln(cmd.OutOrStdout(), "the files are valid")

			return err
		},
	}

	cmd.Flags().StringVar(&files.Providers, "providers", "", "providers `file`")
	cmd.Flags().StringVar(&files.Targets, "targets", "", "targets `file`")
	cmd.Flags().StringVar(&files.Tokens, "tokens", "", "tokens `file`")
	cmd.Flags().StringVar(&files.Catalog, "catalog", "", "catalog `file`")
	cmd.Flags().StringSliceVar(&generate, "generate", nil, "`Secrets` that the starter of this version must be able to generate")

	return cmd
}

package cmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/plaintext"
	"example.com/fairlead/internal/pkg/text"
)

func contextCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "context",
		Short: "Name the installations that --context selects",
		Long: `Stores an API's URL and the path of its token file under a name, in
$XDG_CONFIG_HOME/fairlead/contexts.yaml. A kubeconfig's contexts need no such entry.`,
	}
	cmd.AddCommand(addContextCommand(), listContextsCommand(), removeContextCommand())

	return cmd
}

func addContextCommand() *cobra.Command {
	var c contexts.Stored

	cmd := &cobra.Command{
		Use:     "add NAME --api-url URL --token-file FILE",
		Short:   "Store a context, or replace one",
		Example: "  fairlead context add prod-eu --api-url https://fairlead.eu.example.com --token-file ~/prod-eu.token",
		Args:    cli.Needs(1, "name the context"),
		RunE:    func(cmd *cobra.Command, args []string) error { return addContext(cmd, args[0], c) },
	}
	f := cmd.Flags()
	f.StringVar(&c.URL, "api-url", "", "`URL` of the HTTP API")
	f.StringVar(&c.TokenFile, "token-file", "", "`file` containing the API token; only its path is stored")
	f.StringVar(&c.CAFile, "ca-file", "", "PEM `file` of the certificates that verify the API (default: the system's roots)")
	f.BoolVar(&c.AllowPlaintext, plaintext.Flag, false, "let commands send the token to a public address without TLS, which exposes it to the network")

	return cmd
}

func addContext(cmd *cobra.Command, name string, c contexts.Stored) error {
	if c.URL == "" || c.TokenFile == "" {
		return errors.New("pass --api-url and --token-file")
	}

	if err := errors.Join(makeAbsolute(&c.TokenFile), makeAbsolute(&c.CAFile)); err != nil {
		return err
	}

	store, err := contexts.Load()
	if err != nil {
		return err
	}

	store.Contexts[name] = c
	if err := store.Save(); err != nil {
		return err
	}

	_, err = fmt.Fprintf(cmd.OutOrStdout(), "context %s is %s\n", name, c.URL)

	return err
}

// makeAbsolute replaces a path, unless it is empty. It refuses what a later command could not read, such as a pipe.
func makeAbsolute(path *string) (err error) {
	if *path == "" {
		return nil
	}

	if info, err := os.Stat(*path); err != nil || !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a file", *path)
	}

	*path, err = filepath.Abs(*path)

	return err
}

func listContextsCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the stored contexts and the kubeconfig's",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			all, err := contexts.All("")

			t := cli.NewTable(cmd.OutOrStdout(), "NAME", "API", "TOKEN-FILE", "CA-FILE")
			for _, name := range slices.Sorted(maps.Keys(all)) {
				t.Row(text.Printable(name), cmp.Or(all[name].URL, "(kubeconfig)"), all[name].TokenFile, all[name].CAFile)
			}

			return errors.Join(t.Flush(), err)
		},
	}
}

func removeContextCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "remove NAME",
		Example: `  fairlead context remove prod-eu`,
		Aliases: []string{"rm"},
		Short:   "Remove a stored context, and retain its token file",
		Args:    cli.Needs(1, "name the context"),
		RunE: func(_ *cobra.Command, args []string) error {
			store, err := contexts.Load()
			if err != nil {
				return err
			}

			if _, ok := store.Contexts[args[0]]; !ok {
				return fmt.Errorf("no context %q is stored; `fairlead context list` lists them", args[0])
			}

			delete(store.Contexts, args[0])

			return store.Save()
		},
	}
}

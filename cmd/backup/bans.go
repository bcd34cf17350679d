package backup

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli/explain"
)

// addBans adds the banned addresses to a backup, and describes them. A failure is a warning.
func (o *backupOptions) addBans(cmd *cobra.Command, f *file) string {
	err := o.withAPI(cmd, func(ctx context.Context, api *apiclient.Client) (err error) {
		f.Bans, err = api.ExportBans(ctx)
		return err
	})
	if err != nil {
		cmd.PrintErrln("warning: the backup has no banned addresses:", explain.Text(err))
		return "not saved"
	}
	return fmt.Sprint(len(f.Bans))
}

// restoreBans merges the saved bans into the API's. It is safe to repeat.
func (o *restoreOptions) restoreBans(cmd *cobra.Command, f *file) error {
	if len(f.Bans) == 0 {
		return nil
	}
	err := o.withAPI(cmd, func(ctx context.Context, api *apiclient.Client) error { return api.ImportBans(ctx, f.Bans) })
	if err == nil {
		printLine(cmd, "Bans of addresses merged: %d.", len(f.Bans))
	}
	return partError(partCooldowns, err)
}

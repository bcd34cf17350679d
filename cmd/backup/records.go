package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli/explain"
	"example.com/fairlead/internal/status/timeline"
)

// addRecords adds the timeline and the usage to a backup, and describes them. The objects are worth saving without
// them, so a failure is a warning.
func (o *backupOptions) addRecords(cmd *cobra.Command, c client.Client, f *file) string {
	var err error
	f.Timeline, err = timeline.Export(cmd.Context(), c, f.SystemNamespace)
	if err != nil {
		cmd.PrintErrln("warning: the backup's timeline is incomplete:", explain.Text(err))
	}
	err = o.withAPI(cmd, func(ctx context.Context, api *apiclient.Client) (err error) {
		f.Usage, err = api.ExportUsage(ctx)
		return err
	})
	usage := fmt.Sprint(len(f.Usage))
	if err != nil {
		usage = "not saved"
		cmd.PrintErrln("warning: the backup has no usage:", explain.Text(err))
	}
	return fmt.Sprintf("timeline entries: %d; usage totals: %s", f.timelineEntries(), usage)
}

func (f *file) timelineEntries() (n int) {
	for _, entries := range f.Timeline {
		n += len(entries)
	}
	return n
}

// restoreRecords merges the saved timeline and usage into the installation's. It is safe to repeat.
func (o *restoreOptions) restoreRecords(cmd *cobra.Command, c client.Client, f *file) error {
	var failures []error
	for _, name := range slices.Sorted(maps.Keys(f.Timeline)) {
		store := &timeline.Store{Client: c, Namespace: f.SystemNamespace, Name: name}
		added, dropped, err := store.Import(cmd.Context(), f.Timeline[name])
		if err != nil {
			failures = append(failures, partError(partTimeline, err))
			continue
		}
		printLine(cmd, "Timeline entries restored: %d.", added)
		if dropped > 0 {
			printLine(cmd, "The timeline is full, so its %d oldest saved entries were left out.", dropped)
		}
	}
	if len(f.Usage) == 0 {
		return errors.Join(failures...)
	}
	err := o.withAPI(cmd, func(ctx context.Context, api *apiclient.Client) error { return api.ImportUsage(ctx, f.Usage) })
	if err == nil {
		printLine(cmd, "Usage totals merged: %d.", len(f.Usage))
	}
	return errors.Join(append(failures, partError(partUsage, err))...)
}

// partError reports a failure to restore one of the parts that follow the objects. It returns nil for a nil error.
func partError(part string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot restore the %s: %w\nAll objects are in place. Fix the cause and run the command again with --only %[1]s", part, err)
}

package server

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"
	"google.golang.org/grpc"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/runs"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// writeDatabase writes the header of a SQLite file with the given sizes in MiB.
func writeDatabase(t *testing.T, stateDir string, size, used uint32) {
	t.Helper()
	header := make([]byte, 100)
	copy(header, "SQLite format 3")
	binary.BigEndian.PutUint16(header[16:], 4096)
	binary.BigEndian.PutUint32(header[28:], size*256)
	binary.BigEndian.PutUint32(header[36:], (size-used)*256)
	write(t, stateDir, "temporal/temporal.db", string(header))
}

// deletions records the runs that Temporal has agreed to delete, which it does much later.
type deletions struct {
	workflowservice.WorkflowServiceClient
	ids []string
}

func (d *deletions) DeleteWorkflowExecution(
	ctx context.Context, r *workflowservice.DeleteWorkflowExecutionRequest, o ...grpc.CallOption,
) (*workflowservice.DeleteWorkflowExecutionResponse, error) {
	d.ids = append(d.ids, r.GetWorkflowExecution().GetWorkflowId())
	return d.WorkflowServiceClient.DeleteWorkflowExecution(ctx, r, o...)
}

func TestOldestClosedRunsAreDeletedAboveTheLimit(t *testing.T) {
	address, namespace := localtest.Temporal(t)
	c := localtest.DialTemporal(t, address, namespace)
	for _, id := range []string{"open", "1", "2", "3", "4"} {
		_, err := c.ExecuteWorkflow(t.Context(), client.StartWorkflowOptions{ID: id, TaskQueue: "none"}, "any")
		if err == nil && id != "open" {
			err = c.TerminateWorkflow(t.Context(), id, "", "")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	eventually.Until(t, "the closed runs are listed", func() bool {
		closed, err := c.CountWorkflow(t.Context(), &workflowservice.CountWorkflowExecutionsRequest{Query: runs.ClosedRuns})
		return err == nil && closed.GetCount() == 4
	})
	deleted := &deletions{WorkflowServiceClient: c.WorkflowService()}
	s := Space{StateDir: t.TempDir(), Limit: 100 << 20, Temporal: deleted, Namespace: namespace, Log: quiet}
	for _, step := range []struct {
		used uint32
		want []string
	}{{100, nil}, {150, []string{"2", "1"}}} {
		writeDatabase(t, s.StateDir, 150, step.used)
		if err := s.round(t.Context(), time.Now(), func(string) bool { return false }); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(deleted.ids, step.want) {
			t.Errorf("with %d MiB in use, deleted runs = %v, want %v", step.used, deleted.ids, step.want)
		}
	}
}

func TestDisposableDataIsDeletedUntilThereIsSpace(t *testing.T) {
	all := []string{"temporal/damaged", "backups/before-upgrade-1", "temporal/temporal.db", "backups/before-upgrade-2", "backups/fairlead-2026-03-01.backup"}
	for needed := range len(all) + 1 {
		t.Run(fmt.Sprint(needed), func(t *testing.T) {
			dir := t.TempDir()
			for _, name := range all {
				write(t, dir, name, "")
			}
			writeDatabase(t, dir, 100, 100)
			left := func() []string {
				return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !isPresent(filepath.Join(dir, name)) })
			}
			s := Space{StateDir: dir, Limit: 256 << 20, Log: quiet, Reset: func(string) error { return os.Remove(filepath.Join(dir, all[2])) }}
			if err := s.round(t.Context(), time.Now(), func(string) bool { return len(all)-len(left()) < needed }); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(all[min(needed, 3):], left()); diff != "" {
				t.Errorf("files (-want +got):\n%s", diff)
			}
		})
	}
}

func TestOversizedDatabaseIsResetAtMostHourly(t *testing.T) {
	var resets []int
	minute := 0
	s := Space{StateDir: t.TempDir(), Limit: 256 << 20, Log: quiet, Reset: func(string) error {
		resets = append(resets, minute)
		return nil
	}}
	writeDatabase(t, s.StateDir, 1600, 100)
	for ; minute < 90; minute++ {
		if err := s.round(t.Context(), time.Date(2026, 3, 1, 0, minute, 0, 0, time.UTC), func(string) bool { return false }); err != nil {
			t.Fatal(err)
		}
	}
	if want := []int{0, 60}; !slices.Equal(resets, want) {
		t.Errorf("resets in minutes %v, want %v", resets, want)
	}
}

package bolt

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// A lock on a file that is no longer at its path does not exclude other processes.
func TestMovedOrReplacedFileIsDetected(t *testing.T) {
	for _, c := range []struct {
		name string
		take func(t *testing.T, path string)
		// wantAtPath returns the state that is expected at the path afterwards.
		wantAtPath func(*history) state
	}{
		{"moved away", func(t *testing.T, path string) { must(t, os.Rename(path, path+".old")) }, emptyState},
		{"removed", func(t *testing.T, path string) { must(t, os.Remove(path)) }, emptyState},
		{"replaced by a copy", func(t *testing.T, path string) {
			copied, err := os.ReadFile(path)
			must(t, err)
			must(t, os.Remove(path))
			must(t, os.WriteFile(path+".copy", copied, 0o600))
			must(t, os.Rename(path+".copy", path))
		}, func(h *history) state { return h.state }},
	} {
		taken := func(t *testing.T) (place *Place, j *journal, before *history) {
			place = newPlace(newFile(t), defaultSizes)
			j, before = mustOpen(t, place), newHistory()
			must(t, before.next(t.Context(), j))
			must(t, j.Held())
			c.take(t, place.path)
			return place, j, before
		}
		t.Run(c.name+" is detected by the next commit", func(t *testing.T) {
			place, j, before := taken(t)
			another := mustLead(t, place)
			const what = "replaced by another one while it was open"
			for range 2 {
				if err := before.clone().next(t.Context(), j); err == nil || !strings.Contains(err.Error(), place.path+" was "+what) {
					t.Errorf("Commit: %v, want it to say that the file was %s", err, what)
				}
			}
			wantState(t, another, c.wantAtPath(before))
		})
		t.Run(c.name+" is detected by Held", func(t *testing.T) {
			place, j, _ := taken(t)
			var err error
			eventually.Until(t, "it is found", func() bool { err = j.Held(); return err != nil })
			if !strings.Contains(err.Error(), place.path) || !strings.Contains(err.Error(), "while it was open") {
				t.Errorf("Held: %v, want it to say what happened to %s", err, place.path)
			}
		})
	}
}

// Without the check, bbolt would read past the end of the mapping and crash the test process.
func TestTruncatedFileIsNotWritten(t *testing.T) {
	for _, left := range []int64{0, 2 * 4096} {
		t.Run(fmt.Sprint("to ", left, " bytes"), func(t *testing.T) {
			j, h := mustOpen(t, newPlace(newFile(t), defaultSizes)), newHistory()
			for range 100 {
				must(t, h.next(t.Context(), j))
			}
			must(t, j.Held())
			must(t, os.Truncate(j.path, left))
			for what, err := range map[string]error{
				"Commit": h.next(t.Context(), j), "Held": j.Held(), "compaction": j.compaction().run(t.Context()),
			} {
				if err == nil || !strings.Contains(err.Error(), j.path+" was truncated while it was open") {
					t.Errorf("%s: %v, want it to say that the file was truncated", what, err)
				}
			}
		})
	}
}

func emptyState(*history) state { return state{} }

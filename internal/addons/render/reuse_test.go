package render_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestChildrenAreReusedAndNotLeaked(t *testing.T) {
	before := openFiles(t)
	r := newRenderer(t, func(r *renderer) {
		r.Renders = 10
		r.Idle = 5 * time.Second
	})
	archive, req := chartOf(t, configMap), request(t, nil)
	seen := map[int]bool{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for range 5 {
		group.Go(func() {
			for range 10 {
				if _, _, _, err := r.Chart(t.Context(), archive, req); err != nil {
					t.Error(err)
				}
				pids := children(t)
				if len(pids) > 4 { // two rendering, and two being replaced
					t.Errorf("too many concurrent children: %v", pids)
				}
				mu.Lock()
				for _, pid := range pids {
					seen[pid] = true
				}
				mu.Unlock()
			}
		})
	}
	group.Wait()
	if len(seen) < 5 || len(seen) > 7 {
		t.Errorf("50 renders, 10 a child, took %d children", len(seen))
	}
	eventually.Within(t, "idle children end", time.Minute, func() bool { return len(children(t)) == 0 })
	eventually.Sees(t, fmt.Sprintf("%d files are open, as before", before), time.Minute, func() (bool, string) {
		after := openFiles(t)
		return after == before, fmt.Sprint(after)
	})
}

func TestHighMemoryChildIsReplaced(t *testing.T) {
	large := chartOf(t, `{{ $d := dict }}{{ range $i := until 500 }}{{ $_ := set $d (toString $i) (repeat 100000 "x") }}{{ end }}`+configMap)
	render := func(maxMemory int64) {
		t.Helper()

		r := newRenderer(t, func(r *renderer) { r.MaxMemory = maxMemory })
		if _, _, _, err := r.Chart(t.Context(), large, request(t, nil)); err != nil {
			t.Fatal(err)
		}
	}
	render(4 << 30)
	pid := onlyChild(t)
	took := peak(t, pid)
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	eventually.Until(t, "the child has exited", func() bool { return len(children(t)) == 0 })
	render(took * 3 / 2)
	if left := children(t); len(left) > 0 {
		t.Errorf("children %v were retained with a limit of %d bytes and a peak of %d", left, took*3/2, took)
	}
}

// peak returns a process's peak resident memory in bytes.
func peak(t *testing.T, pid int) int64 {
	t.Helper()
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(text), "VmHWM:")
	kilobytes, err := strconv.ParseInt(strings.Fields(after)[0], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return kilobytes << 10
}

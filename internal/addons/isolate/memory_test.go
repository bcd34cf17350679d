package isolate

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/prometheus/procfs"
)

func TestMemoryIsMeasuredUnderGVisor(t *testing.T) {
	for name, c := range map[string]struct {
		status string
		want   residentMemory
	}{
		"Linux":   {"VmHWM:\t 9 kB\nVmRSS:\t 7 kB\nRssAnon:\t 5 kB\n", residentMemory{peak: 9 << 10, anonymous: 5 << 10}},
		"gVisor":  {"VmSize:\t99 kB\nVmRSS:\t7 kB\nVmData:\t50 kB\n", residentMemory{peak: 7 << 10, anonymous: 7 << 10}},
		"exiting": {"State:\tZ (zombie)\n", residentMemory{}},
	} {
		root := t.TempDir()
		if err := os.CopyFS(root, fstest.MapFS{"1/status": {Data: []byte(c.status)}}); err != nil {
			t.Fatal(err)
		}

		proc, err := procfs.NewFS(root)
		if err != nil {
			t.Fatal(err)
		}

		if got := readMemory(proc.Proc(1)); got != c.want {
			t.Errorf("%s: memory = %+v, want %+v", name, got, c.want)
		}
	}
}

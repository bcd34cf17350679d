package node

import (
	"bufio"
	"fmt"
	"os"
	"strings"
)

// mountInfo lists the mounts that this process sees.
const mountInfo = "/proc/self/mountinfo"

// mount is a mounted file system.
type mount struct {
	point  string
	fsType string
}

func readMounts(file string) ([]mount, error) {
	f, err := os.Open(file) // #nosec G304 -- the kernel's file, or a test's
	if err != nil {
		return nil, fmt.Errorf("list mounts: %w", err)
	}
	defer func() { _ = f.Close() }()
	var mounts []mount
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		// The mount point is the fifth field. The file system type has no fixed position: it comes after a
		// variable number of optional fields, which end with a dash.
		before, after, _ := strings.Cut(lines.Text(), " - ")
		fields, kind := strings.Fields(before), strings.Fields(after)
		if len(fields) > 4 && len(kind) > 0 {
			mounts = append(mounts, mount{point: fields[4], fsType: kind[0]})
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("list mounts: %w", err)
	}
	return mounts, nil
}

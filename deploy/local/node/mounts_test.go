package node

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/procfs"
)

func TestHierarchies(t *testing.T) {
	tests := []struct {
		name   string
		mounts []*procfs.MountInfo
		want   []string
	}{
		{
			name: "v1 with v2 beside it",
			mounts: []*procfs.MountInfo{
				{MountPoint: "/", FSType: "ext4"},
				{MountPoint: "/sys/fs/cgroup/cpu", FSType: "cgroup"},
				{MountPoint: "/sys/fs/cgroup/unified", FSType: "cgroup2"},
			},
			want: []string{"/sys/fs/cgroup/cpu", "/sys/fs/cgroup/unified"},
		},
		{
			name:   "v2 alone",
			mounts: []*procfs.MountInfo{{MountPoint: "/sys/fs/cgroup", FSType: "cgroup2"}},
			want:   []string{"/sys/fs/cgroup"},
		},
		{name: "none", mounts: []*procfs.MountInfo{{MountPoint: "/", FSType: "ext4"}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := hierarchies(func() ([]*procfs.MountInfo, error) { return tt.mounts, nil })
			if (err != nil) != (tt.want == nil) {
				t.Fatalf("error is %v", err)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("hierarchies (-want +got):\n%s", diff)
			}
		})
	}
}

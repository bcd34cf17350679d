package isolate

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/prometheus/procfs"
)

func TestTasksShareTheMemory(t *testing.T) {
	running := func(mib int64) demand { return demand{used: mib << 20} }
	stoppedAt := func(mib int64) demand { return demand{expected: running(mib).estimate()} }
	runaway := demand{used: 350 << 20, running: maxPrecedence}
	setting := func(parentMiB int64) capacity { return capacity{total: 512 << 20, base: parentMiB << 20} }
	limit := func(parentMiB int64) capacity {
		return capacity{total: 448<<20 + maxHeadroom, base: parentMiB << 20, hard: true}
	}

	for _, c := range []struct {
		name     string
		capacity capacity
		queue    []demand
		want     []verdict
	}{
		{"large tasks run together while they fit", limit(80), []demand{running(150), running(150)}, []verdict{fits, fits}},
		{"the later large task yields", limit(80), []demand{running(100), running(300)}, []verdict{fits, mustWait}},
		{"it also yields to a small one", limit(80), []demand{running(200), running(150), running(30)}, []verdict{fits, mustWait, fits}},
		{"only a small task overtakes", limit(80), []demand{running(200), stoppedAt(100), running(70), running(30)}, []verdict{fits, mustWait, mustWait, fits}},
		{"a slow task of modest size blocks nothing", limit(80), []demand{running(70), stoppedAt(150)}, []verdict{fits, fits}},
		{"an estimate fails nothing", limit(80), []demand{stoppedAt(330), running(30)}, []verdict{fits, fits}},
		{"one small task fits beside the largest", limit(80), []demand{running(368), stoppedAt(20), running(20)}, []verdict{fits, fits, mustWait}},
		{"a task cannot exceed a limit", limit(80), []demand{running(369)}, []verdict{tooLarge}},
		{"the parent can fill a limit", limit(440), []demand{running(20)}, []verdict{tooLarge}},
		{"one task may exceed a setting", setting(80), []demand{running(900), running(70), running(60)}, []verdict{fits, mustWait, fits}},
		{"a runaway loses its precedence", setting(80), []demand{runaway, stoppedAt(150), stoppedAt(150)}, []verdict{fits, fits, mustWait}},
		{"but not under a limit", limit(80), []demand{runaway, stoppedAt(150)}, []verdict{fits, mustWait}},
		{"a modest limit fits an ordinary build", capacity{total: 256 << 20, base: 30 << 20, hard: true}, []demand{running(155)}, []verdict{fits}},
		{"a large parent delays no small task", setting(3000), slices.Repeat([]demand{running(60)}, 6), slices.Repeat([]verdict{fits}, 6)},
		{"a large parent leaves a share", setting(3000), []demand{running(90), running(90), running(90)}, []verdict{fits, fits, mustWait}},
		{"nothing waits without measurements", setting(0), []demand{{}, {}}, []verdict{fits, fits}},
	} {
		var got []verdict
		for i := range c.queue {
			got = append(got, c.capacity.judge(c.queue, i))
		}

		if !slices.Equal(got, c.want) {
			t.Errorf("%s: verdicts = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestContainerLimitIsFoundAndThePageCacheIgnored(t *testing.T) {
	const (
		statV1 = "cache 900\nrss 1\ntotal_cache 900\ntotal_rss 30\ntotal_rss_huge 20\ntotal_shmem 4\n"
		statV2 = "anon 30\nfile 900\nshmem 4\nanon_thp 20\ninactive_anon 30\n"
	)

	v1 := func(controller, path string) []procfs.Cgroup {
		return []procfs.Cgroup{{Controllers: []string{controller}, Path: path}}
	}
	v2 := func(path string) []procfs.Cgroup { return []procfs.Cgroup{{Path: path}} }

	for _, c := range []struct {
		name        string
		memberships []procfs.Cgroup
		files       map[string]string
		want        int64
	}{
		{"v2 in a namespace", v2("/"), map[string]string{"memory.max": "1000\n", "memory.stat": statV2}, 1000},
		{"v2 below a lower limit", v2("/a/b"), map[string]string{"a/memory.max": "1000\n", "a/memory.stat": statV2, "a/b/memory.max": "2000\n"}, 1000},
		{"v2 without a limit", v2("/"), map[string]string{"memory.max": "max\n"}, noLimit},
		{"v1 on a host", slices.Concat(v1("cpu", "/"), v1("memory", "/a"), v2("/")), map[string]string{"memory/a/memory.limit_in_bytes": "1000\n", "memory/a/memory.stat": statV1}, 1000},
		{"v1 in a container", v1("memory", "/kubepods/a"), map[string]string{"memory/memory.limit_in_bytes": "1000\n", "memory/memory.stat": statV1}, 1000},
		{"v1 without a limit", v1("memory", "/"), map[string]string{"memory/memory.limit_in_bytes": "9223372036854771712\n"}, noLimit},
		{"no cgroups", nil, nil, noLimit},
	} {
		files := fstest.MapFS{}
		for name, text := range c.files {
			files[name] = &fstest.MapFile{Data: []byte(text)}
		}

		root := t.TempDir()
		if err := os.CopyFS(root, files); err != nil {
			t.Fatal(err)
		}

		found := lowestCgroup(root, c.memberships)
		if got := found.limit(); got != c.want {
			t.Errorf("%s: limit = %d, want %d", c.name, got, c.want)
		}

		if found != nil && found.used() != 34 {
			t.Errorf("%s: used = %d, want 34", c.name, found.used())
		}
	}
}

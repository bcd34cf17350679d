package limits_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/testutil"
)

// The definitions that fit are parsed and cached, so this takes longer than a refusal alone.
func TestDefinitionsOfACommitShareALimitOfValues(t *testing.T) {
	err := readDefinitions(t, []byte(head+"values: {a: ["+strings.Repeat("a,", 25_000)+"]}"))

	if want := "limit of 200000 values, " + together; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want %q", err, want)
	}
}

func TestEarlierVersionsOfAFileAreNotRetained(t *testing.T) {
	const edits = 4

	for file, text := range map[string]string{
		"addons/large.yaml": "name: large\nnamespace: x\ngit: {path: m}\nvalues: {a: [" + strings.Repeat("a,", 50_000) + "]}\n",
		"clusters.yaml":     "defaults:\n" + numbered(200, "  k%d: v\n") + "clusters:\n" + numbered(1000, "- {name: c%d}\n"),
	} {
		t.Run(file, func(t *testing.T) {
			repo := testutil.NewGitRepo(t, map[string]string{"addons/x.yaml": head + "clusters: all\n", "clusters.yaml": "clusters: [{name: c0}]"})
			source := &checkout.Source{Git: &git.Reader{Dir: t.TempDir()}}
			sync := &addons.GitSync{Spec: addons.GitSyncSpec{Repo: repo.Remote, Path: "addons", Branch: "main", Cluster: "c0"}}

			heapAfterEdit := func(i int) uint64 {
				repo.Push("edit", map[string]string{file: text + fmt.Sprintf("# edit %d\n", i)})

				c, err := source.Open(t.Context(), sync)
				must(t, err)
				must(t, c.Files[0].Err)

				var memory runtime.MemStats

				runtime.GC()
				runtime.ReadMemStats(&memory)
				runtime.KeepAlive(source)

				return memory.HeapAlloc
			}

			first := heapAfterEdit(0)
			last := first

			for i := range edits {
				last = heapAfterEdit(1 + i)
			}

			// One version takes about 10 MB.
			if last > first+5_000_000 {
				t.Errorf("the heap grew from %d MB to %d MB in %d edits, want it to stay the same", first/1e6, last/1e6, edits)
			}
		})
	}
}

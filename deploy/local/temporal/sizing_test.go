package temporal

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyANewDatabaseGetsOnePartition(t *testing.T) {
	hasOne := func(o Options) bool {
		flags, err := o.sizingFlags()
		if err != nil {
			t.Fatal(err)
		}
		return slices.Contains(flags, "--dynamic-config-value=matching.numTaskqueueReadPartitions=1")
	}
	created, released := Options{Dir: t.TempDir()}, Options{Dir: t.TempDir()}
	got := []bool{hasOne(created)}
	for _, o := range []Options{created, released} {
		if err := os.WriteFile(filepath.Join(o.Dir, databaseFile), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		got = append(got, hasOne(o))
	}
	if want := []bool{true, true, false}; !slices.Equal(got, want) {
		t.Errorf("one partition for a new database, for its second start and for that of a release = %v, want %v", got, want)
	}
}

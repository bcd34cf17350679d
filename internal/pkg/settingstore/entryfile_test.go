package settingstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"example.com/fairlead/internal/pkg/settingstore"
)

func newFile(t *testing.T, text string) settingstore.EntryFile {
	t.Helper()
	f := items
	f.Path = filepath.Join(t.TempDir(), "items.yaml")
	check(t, os.WriteFile(f.Path, []byte(text), 0o600))
	return f
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	check(t, err)
	return string(data)
}

func TestEditFollowsALinkAndRetainsTheMode(t *testing.T) {
	f := newFile(t, "items: [{name: a}]\n")
	target := f.Path
	f.Path = filepath.Join(t.TempDir(), "link.yaml")
	check(t, errors.Join(os.Symlink(target, f.Path), os.Chmod(target, 0o664)))
	check(t, f.Edit(false, remove("a")))
	info, err := os.Stat(target)
	check(t, err)
	if got := read(t, target); got != "items: []\n" || info.Mode() != 0o664 {
		t.Errorf("the link's target has %q and mode %s", got, info.Mode())
	}
}

func TestEditRetainsAConcurrentEditByHand(t *testing.T) {
	f := newFile(t, "items: [{name: a}]\n")
	var once sync.Once
	check(t, f.Edit(false, func(l *settingstore.EntryList) error {
		once.Do(func() { check(t, os.WriteFile(f.Path, []byte("items: [{name: a}, {name: hand}] # mine\n"), 0o600)) })
		return remove("a")(l)
	}))
	if got, want := read(t, f.Path), "items: [{name: hand}] # mine\n"; got != want {
		t.Errorf("file = %q, want %q", got, want)
	}
}

func TestConcurrentEditsLoseNoEntry(t *testing.T) {
	f := newFile(t, "items: []\n")
	var edits sync.WaitGroup
	for i := range 20 {
		edits.Go(func() {
			if err := f.Edit(false, add(fmt.Sprint("n", i))); err != nil {
				t.Error(err)
			}
		})
	}
	edits.Wait()
	files, err := os.ReadDir(filepath.Dir(f.Path))
	check(t, err)
	if got := strings.Count(read(t, f.Path), "name:"); got != 20 || len(files) != 1 {
		t.Errorf("%d entries and %d files, want 20 and 1", got, len(files))
	}
}

func TestARejectedResultIsNotWritten(t *testing.T) {
	const text = "items: []\n"
	f := newFile(t, text)
	f.Validate = func(data []byte) error {
		if string(data) != text {
			return errors.New("line 2: too many")
		}
		return nil
	}
	err := f.Edit(false, add("a"))
	if err == nil || err.Error() != "invalid_settings: too many" || read(t, f.Path) != text {
		t.Errorf("error = %v, file = %q", err, read(t, f.Path))
	}
}

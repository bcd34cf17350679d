package fileutil

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"k8s.io/utils/clock"
)

func TestRestartUsesTheLastValidVersion(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, StoreDir), 0o700); err != nil {
		t.Fatal(err)
	}
	store, stop := UseStore(dir)
	defer stop()

	open := func(path string) (*Reloaded[int], error) {
		f := &Reloaded[int]{
			Kind: "number", Path: path, Log: slog.New(slog.DiscardHandler), Clock: clock.RealClock{},
			Parse: func(data []byte) (int, error) { return strconv.Atoi(string(data)) },
		}
		return f, f.Open()
	}
	for _, path := range []string{filepath.Join(dir, "n"), filepath.Join(t.TempDir(), "n")} {
		write(t, path, "typo")
		if _, err := open(path); err == nil {
			t.Fatalf("%s has never been valid, but opens", path)
		}
		write(t, path, "1")
		running, err := open(path)
		if err != nil {
			t.Fatal(err)
		}
		write(t, path, "2")
		running.Check()
		write(t, path, "typo")
		running.Check()

		restarted, err := open(path)
		if err != nil || restarted.Current() != 2 || !errors.Is(store.Check()["number"], strconv.ErrSyntax) {
			t.Errorf("after a restart: value = %d, error = %v, Check() = %v; want 2 and the typo in Check", restarted.Current(), err, store.Check())
		}
		write(t, path, "3")
		restarted.Check()
		if restarted.Current() != 3 || store.Check()["number"] != nil {
			t.Errorf("after a fix: value = %d, Check() = %v; want 3 and no error", restarted.Current(), store.Check())
		}
	}
}

package fileutil

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
)

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestLastValidContentStaysInEffect(t *testing.T) {
	var log bytes.Buffer
	clock := clocktesting.NewFakeClock(time.Unix(0, 0))

	f := &Reloaded[int]{
		Kind: "number", Path: filepath.Join(t.TempDir(), "n"), Log: slog.New(slog.NewTextHandler(&log, nil)), Clock: clock,
		Parse: func(data []byte) (int, error) { return strconv.Atoi(string(data)) },
	}
	if err := f.Open(); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("Open() of a missing file = %v, want fs.ErrNotExist", err)
	}
	write(t, f.Path, "1")
	if err := f.Open(); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name, content string
		after         time.Duration
		settle        bool
		want, errors  int
		invalid       bool
	}{
		{name: "too early", content: "2", after: ReloadInterval - 1, want: 1},
		{name: "changed", content: "2", after: 1, want: 2},
		{name: "invalid", content: "x", after: ReloadInterval, want: 2, errors: 1, invalid: true},
		{name: "still invalid", content: "x", after: ReloadInterval, want: 2, errors: 1, invalid: true},
		{name: "deleted", after: ReloadInterval, want: 2, errors: 2, invalid: true},
		{name: "restored", content: "2", after: ReloadInterval, want: 2, errors: 2},
		{name: "half written", content: "3", after: ReloadInterval, settle: true, want: 2, errors: 2},
		{name: "written", content: "34", after: ReloadInterval, settle: true, want: 2, errors: 2},
		{name: "settled", content: "34", after: ReloadInterval, settle: true, want: 34, errors: 2},
	} {
		if step.content != "" {
			write(t, f.Path, step.content)
		} else if err := os.Remove(f.Path); err != nil {
			t.Fatal(err)
		}
		f.Settle = step.settle
		clock.Step(step.after)
		got, logged := f.Current(), strings.Count(log.String(), "level=ERROR")
		if got != step.want || logged != step.errors || (f.Err() != nil) != step.invalid {
			t.Errorf("value = %d, Err() = %v, %d errors logged; want %+v", got, f.Err(), logged, step)
		}
	}
}

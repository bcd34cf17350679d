//go:build soak && node

package kvm_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// This test replaces the global logger, so it is not parallel.
func TestSoakNodeLibvirtCallsAreLogged(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(file, &slog.HandlerOptions{Level: slog.LevelDebug})))
	l := newLab(t).with(t)
	_, err = l.provider().Create(t.Context(), l.request("a"))
	must(t, err)
	log, err := os.ReadFile(file.Name())
	must(t, err)
	for _, want := range []string{`procedure=DomainLookupByName \S+ failed=true`, `procedure=StorageVolUpload \S+ failed=false`, `procedure=DomainCreate \S+ failed=false`} {
		if !regexp.MustCompile(`msg="libvirt call" host=\S+ ` + want).Match(log) {
			t.Errorf("no %s in:\n%s", want, log)
		}
	}
}

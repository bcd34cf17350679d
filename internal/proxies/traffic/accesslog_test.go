package traffic

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestLinesFollowARotatedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	read := func(path string) string {
		data, _ := os.ReadFile(path)
		return string(data)
	}

	l, err := OpenAccessLog(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	at := AccessLogTime(time.Date(2026, 3, 1, 4, 10, 0, 0, time.FixedZone("CET", 3600)))
	l.Write(AccessLogEntry{Event: "request", Start: at, End: at, Client: "a\n\"b", Proxy: "ns/p", Address: "192.0.2.1:80"})
	const first = `{"event":"request","start":"2026-03-01T03:10:00.000Z","end":"2026-03-01T03:10:00.000Z","client":"a\n\"b","proxy":"ns/p","address":"192.0.2.1:80"}` + "\n"
	eventually.Sees(t, "the line is written", time.Minute, func() (bool, string) { return read(path) == first, read(path) })
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	for range 1000 {
		l.Write(AccessLogEntry{Event: "tunnel"})
	}
	l.Close()
	if n := strings.Count(read(path), "\n"); n != 1000 || read(path+".1") != first {
		t.Errorf("%d lines in the new file; the old one has %q", n, read(path+".1"))
	}
}

func TestMissingDirectoryIsAnError(t *testing.T) {
	if _, err := OpenAccessLog(filepath.Join(t.TempDir(), "none", "access.log"), nil); err == nil || !strings.Contains(err.Error(), "open the access log") {
		t.Errorf("got %v", err)
	}
}

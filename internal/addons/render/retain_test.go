package render

import (
	"encoding/base64"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// passwordFile is one key of a Secret that has a generated password on each line.
type passwordFile struct {
	// size is that of a draw, or 0 if it is unknown.
	size int
	// before and after format a line of the running and of the new render. added is the number of new lines.
	before, after string
	added         int
}

const passwordLine = "user%d=%s\n"

var passwordFiles = map[string]passwordFile{
	"unchanged":    {size: 24, before: passwordLine, after: passwordLine},
	"unknown size": {before: passwordLine, after: passwordLine},
	"users added":  {size: 24, before: passwordLine, after: passwordLine, added: 2},
	"reworded":     {size: 24, before: passwordLine, after: "user%d=%s\n# generated\n"},
}

// retain upgrades the file with count passwords, and checks that all are retained.
func (p passwordFile) retain(tb testing.TB, count int) {
	tb.Helper()

	password := func(i int) string { return fmt.Sprintf("p%023d", i) }
	token := func(i int) string { return fmt.Sprintf("%s123456789%04d", textMarker, i) }
	file := func(line string, lines int, value func(int) string) string {
		var text strings.Builder
		for i := range lines {
			fmt.Fprintf(&text, line, i, value(i))
		}

		return base64.StdEncoding.EncodeToString([]byte(text.String()))
	}

	draws := Draws{}
	for i := range count + p.added {
		draws[token(i)] = Draw{Site: "users", Call: fmt.Sprint(i), Function: "randAlphaNum", Size: p.size}
	}

	f := RandomField{
		Pattern: file(p.after, count+p.added, token), Running: file(p.before, count, password), RunningPattern: file(p.before, count, token), Retain: true,
	}
	retention := Retain(draws, []RandomField{f}, true)

	values := retention.Values()["users"]
	for i := range count {
		if got := values[fmt.Sprint(i)]; got != password(i) {
			tb.Fatalf("password %d = %q, want %q", i, got, password(i))
		}
	}

	if retention.Lost(f, file(p.after, count+p.added, password)) {
		tb.Fatal("a password counts as lost")
	}
}

func TestRetainingPasswordsOfOneKeyIsNearLinear(t *testing.T) {
	for name, file := range passwordFiles {
		allocated := func(count int) uint64 {
			var before, after runtime.MemStats

			runtime.ReadMemStats(&before)
			file.retain(t, count)
			runtime.ReadMemStats(&after)

			return after.TotalAlloc - before.TotalAlloc
		}

		few := allocated(30)
		if many := allocated(300); many > 14*few {
			t.Errorf("%s: allocated %d bytes for 30 passwords and %d for 300, want at most 14 times as many", name, few, many)
		}
	}
}

func BenchmarkRetain(b *testing.B) {
	for name, file := range passwordFiles {
		for _, count := range []int{100, 1000} {
			b.Run(fmt.Sprintf("%s/%d", name, count), func(b *testing.B) {
				for b.Loop() {
					file.retain(b, count)
				}
			})
		}
	}
}

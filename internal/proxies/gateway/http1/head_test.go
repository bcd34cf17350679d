package http1_test

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
)

func parse(t testing.TB, fields string) *http1.Head {
	var head http1.Head
	if err := http1.NewConn(replay{data: strings.NewReader("GET / HTTP/1.1\r\nHost: a\r\n" + fields + "\r\n")}, time.Minute).ReadRequest(&head); err != nil {
		t.Fatal(err)
	}
	return &head
}

// Joining lines one at a time copies a quadratic number of bytes, which shows in the bytes allocated.
func TestRepeatedLinesAreJoinedInLinearSpace(t *testing.T) {
	for _, line := range []string{" a\r\n", "Connection: abcdefgh\r\n", "Content-Length: 00000000\r\n"} {
		fields := "X: a\r\n" + strings.Repeat(line, 60_000/len(line))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		parse(t, fields)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 2<<20 {
			t.Errorf("60 KB of %q allocated %d bytes, want at most 2 MiB", line, allocated)
		}
	}
}

func TestShortAndLongConnectionListsAgree(t *testing.T) {
	for _, padding := range []string{"", strings.Repeat("a,", 100)} {
		head := parse(t, "Connection: "+padding+" X-Hop ,\r\n\tClose\r\n")
		if !head.Lists("x-hoP") || head.Lists("hop") || !head.Close {
			t.Errorf("after %d bytes: x-hop listed = %v, hop listed = %v, Close = %v", len(padding), head.Lists("x-hoP"), head.Lists("hop"), head.Close)
		}
	}
}

func BenchmarkLongConnectionList(b *testing.B) {
	for name, size := range map[string]int{"6KB": 6_000, "60KB": 60_000} {
		fields := "Connection: " + strings.Repeat("a,", size/4) + "\r\n" + strings.Repeat("X: a\r\n", size/12)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				head := parse(b, fields)
				for _, f := range head.Fields {
					head.Lists(f.Name)
				}
			}
		})
	}
}

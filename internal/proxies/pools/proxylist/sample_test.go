package proxylist

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func largeText(line string) string { return strings.Repeat(line, sampledAbove/len(line)+1) }

func TestWrongFileIsRefusedFromASample(t *testing.T) {
	binary := make([]byte, 2*sampledAbove)
	_, _ = rand.NewChaCha8([32]byte{}).Read(binary)

	for name, text := range map[string]string{
		"binary":        string(binary),
		"one long line": largeText("a,"),
		"a log":         largeText("192.0.2.1 - - [02/Jan/2026:10:11:12 +0000] \"GET /a HTTP/1.1\" 200 512\n"),
	} {
		if _, err := Parse([]byte(text), "", ""); err == nil || !strings.Contains(err.Error(), "probably the wrong file") {
			t.Errorf("%s: error = %v, want a refusal from the sample", name, err)
		}
	}
}

func TestLargeListWithFewValidEntriesIsRead(t *testing.T) {
	const entry = "192.0.2.1:3128\n"

	among := func(line string) string { return strings.Repeat(line, 2*partBytes/len(line)) + entry + largeText(line) }

	for name, text := range map[string]string{
		"among comments":                    among("// expired on 2 January\n"),
		"among unsupported proxies":         among("socks4://192.0.2.2:1080\n"),
		"after junk":                        largeText("expired:"+strings.Repeat("x", 99)+"\n") + entry,
		"after junk, with old line endings": largeText("expired:"+strings.Repeat("x", 99)+"\r") + entry,
	} {
		if list, err := Parse([]byte(text), "", ""); err != nil || len(list.Entries) != 1 {
			t.Errorf("%s: list = %v, error = %v, want one entry", name, list, err)
		}
	}
}

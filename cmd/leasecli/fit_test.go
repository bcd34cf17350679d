package leasecli

import (
	"strings"
	"testing"
	"time"

	"example.com/fairlead/api/client"
)

func TestOnlyATerminalLosesColumns(t *testing.T) {
	for width, want := range map[int]string{0: "SITE DATA BANNED", 30: "SITE DATA BANNED", 20: "SITE DATA", 10: "SITE"} {
		var out strings.Builder
		table := newFittedTable(&out, "SITE", "DATA", "BANNED")
		table.Width = width
		table.Row("shop.test", "12 kB", "0")
		err := table.Flush()
		header, _, _ := strings.Cut(out.String(), "\n")
		if got := strings.Join(strings.Fields(header), " "); err != nil || got != want {
			t.Errorf("width %d: header = %q, %v, want %q", width, got, err, want)
		}
	}
}

func TestBeforeMeansTheLatestOccurrence(t *testing.T) {
	now := time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)
	for value, want := range map[string]string{"03:15": "2026-03-02 03:15:00Z", "23:00": "2026-03-01 23:00:00Z", "2026-03-02T03:15:00+01:00": "2026-03-02 02:15:00Z", "night": ""} {
		if got, err := parseBefore(value, now); clockTime(got) != want || (err != nil) != (want == "") {
			t.Errorf("%s = %s, %v, want %q", value, got, err, want)
		}
	}
}

func TestSuggestedBeforeIsTheOldestListedFailure(t *testing.T) {
	now := time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)
	oldest := now.Add(-90500 * time.Millisecond)
	var out strings.Builder
	if err := printFailures(&out, []client.FailedRequest{{Time: now}, {Time: oldest}}); err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(out.String(), "--before ")
	value, _, _ := strings.Cut(rest, `"`)
	if got, err := parseBefore(value, now); err != nil || !got.Equal(oldest) {
		t.Errorf("--before %s = %s, %v, want %s", value, got, err, oldest)
	}
}

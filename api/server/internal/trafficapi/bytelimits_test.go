package trafficapi

import (
	"testing"
	"time"
)

func TestBillingMonth(t *testing.T) {
	for _, tt := range []struct {
		resetDay           int
		today, from, until string
	}{
		{1, "2026-12-31", "2026-12-01", "2027-01-01"},
		{15, "2027-01-14", "2026-12-15", "2027-01-15"},
		{15, "2026-12-15", "2026-12-15", "2027-01-15"},
		{31, "2027-02-27", "2027-01-31", "2027-02-28"},
		{30, "2027-02-28", "2027-02-28", "2027-03-30"},
		{30, "2028-02-28", "2028-01-30", "2028-02-29"},
	} {
		today, err := time.Parse(time.DateOnly, tt.today)
		if err != nil {
			t.Fatal(err)
		}
		if from, until := billingMonth(today, tt.resetDay); from.Format(time.DateOnly) != tt.from || until.Format(time.DateOnly) != tt.until {
			t.Errorf("day %d on %s: got %s to %s, want %s to %s", tt.resetDay, tt.today, from, until, tt.from, tt.until)
		}
	}
}

package window

import (
	"strings"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestOpening(t *testing.T) {
	type list = []addons.Window
	nights := list{{Cron: "0 22 * * MON-THU", Duration: "4h", TimeZone: "Europe/Berlin"}}
	for name, c := range map[string]struct {
		own, imposed list
		now, want    string
	}{
		"no windows":            {nil, nil, "2026-01-05T12:00:00Z", "2026-01-05T12:00:00Z"},
		"before":                {nights, nil, "2026-01-05T20:59:59Z", "2026-01-05T21:00:00Z"},
		"at the start":          {nights, nil, "2026-01-05T21:00:00Z", "2026-01-05T21:00:00Z"},
		"past midnight, Friday": {nights, nil, "2026-01-09T00:59:59Z", "2026-01-09T00:59:59Z"},
		"at the end":            {nights, nil, "2026-01-09T01:00:00Z", "2026-01-12T21:00:00Z"},
		"summer time":           {nights, nil, "2026-03-27T12:00:00Z", "2026-03-30T20:00:00Z"},
		"UTC by default":        {list{{Cron: "30 2 * * *", Duration: "1m"}}, nil, "2026-01-05T03:00:00+01:00", "2026-01-05T02:30:00Z"},
		"any of a list":         {append(list{{Cron: "0 9 1 * *", Duration: "1h"}}, nights...), nil, "2026-01-31T12:00:00Z", "2026-02-01T09:00:00Z"},
		"both lists":            {list{{Cron: "0 0 * * WED", Duration: "24h"}}, nights, "2026-01-05T12:00:00Z", "2026-01-07T00:00:00Z"},
		"no midnight":           {list{{Cron: "0 2 * * SAT", Duration: "4h", TimeZone: "America/Santiago"}}, nil, "2027-09-04T12:00:00Z", "2027-09-11T05:00:00Z"},
		"a day or a weekday":    {list{{Cron: "0 22 8-14 * TUE", Duration: "1h"}}, nil, "2026-01-07T12:00:00Z", "2026-01-08T22:00:00Z"},
		"the second Tuesday":    {list{{Cron: "0 22 * * TUE", Duration: "1h"}}, list{{Cron: "0 0 8 * *", Duration: "168h"}}, "2026-01-01T12:00:00Z", "2026-01-13T22:00:00Z"},
		"never together":        {list{{Cron: "0 12 * * *", Duration: "1h"}}, nights, "2026-01-05T12:00:00Z", "0001-01-01T00:00:00Z"},
	} {
		own, err := Parse(c.own)
		check(t, err)
		imposed, err := Parse(c.imposed)
		check(t, err)
		now, err := time.Parse(time.RFC3339, c.now)
		check(t, err)
		got, err := Opening(now, own, imposed)
		if got.UTC().Format(time.RFC3339) != c.want || got.IsZero() != (err != nil) {
			t.Errorf("%s: opens at %s (%v), want %s", name, got.UTC(), err, c.want)
		}
	}
}

func TestInvalidWindowsAreRefused(t *testing.T) {
	for want, w := range map[string]addons.Window{
		"five fields": {Cron: "0 0 22 * * *", Duration: "1h"},
		"TZ=UTC":      {Cron: "TZ=UTC 0 22 * *", Duration: "1h"},
		"@daily":      {Cron: "@daily", Duration: "1h"},
		"maximum":     {Cron: "0 25 * * *", Duration: "1h"},
		"no date":     {Cron: "0 0 30 2 *", Duration: "1h"},
		"SAT,SUN":     {Cron: "0 0 * * SAT-SUN", Duration: "1h"},
		"positive":    {Cron: "0 0 * * *", Duration: "0s"},
		`"1d"`:        {Cron: "0 0 * * *", Duration: "1d"},
		"Europe/Bern": {Cron: "0 0 * * *", Duration: "1h", TimeZone: "Europe/Bern"},
		"Local":       {Cron: "0 0 * * *", Duration: "1h", TimeZone: "Local"},
	} {
		_, err := Parse([]addons.Window{w})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: error %v, want one with %s", w, err, want)
		}
	}
}

func TestDaysWithWeekdaysGetAWarning(t *testing.T) {
	for cron, want := range map[string]bool{"0 22 8-14 * TUE": true, "0 0 1-31 * TUE": true, "0 22 * * TUE": false, "0 22 8 * ?": false, "invalid": false} {
		if got := Warning([]addons.Window{{Cron: cron, Duration: "1h"}}); (got != "") != want {
			t.Errorf("%s: warning = %q, want one: %t", cron, got, want)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

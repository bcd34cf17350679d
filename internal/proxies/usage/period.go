package usage

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"example.com/fairlead/api/client"
)

const secondsPerDay = 24 * 60 * 60

// date is a day in UTC, counted from 1970-01-01.
type date int64

func dateOf(t time.Time) date { return date(t.Unix() / secondsPerDay) }

func parseDate(text string) (date, error) {
	t, err := time.Parse(time.DateOnly, text)
	return dateOf(t), err
}

func (d date) start() time.Time { return time.Unix(int64(d)*secondsPerDay, 0).UTC() }

func (d date) String() string { return d.start().Format(time.DateOnly) }

// month returns the calendar month that contains d.
func (d date) month() period {
	first := d - date(d.start().Day()-1)
	return period{first, dateOf(first.start().AddDate(0, 1, -1))}
}

// period includes both of its ends.
type period struct{ from, to date }

// parsePeriod reads a client.UsageQuery.Period.
func parsePeriod(text string, today date) (period, error) {
	named := map[string]period{
		"today": {today, today}, "yesterday": {today - 1, today - 1}, "all": {today - retainedDays, today},
		"month": today.month(), "last-month": today.month().previous(),
	}
	if p, ok := named[text]; ok {
		return p, nil
	}
	if number, ok := strings.CutSuffix(text, "d"); ok {
		if n, err := strconv.ParseUint(number, 10, 16); err == nil && n > 0 {
			return period{today - date(n-1), today}, nil
		}
	}
	if first, err := parseDate(text + "-01"); err == nil {
		return first.month(), nil
	}
	first, last, isRange := strings.Cut(text, "..")
	if !isRange {
		last = first
	}
	from, fromErr := parseDate(first)
	to, toErr := parseDate(last)
	switch {
	case fromErr != nil || toErr != nil:
		return period{}, fmt.Errorf("%q is not a period: use today, yesterday, month, last-month, all, 7d, 2026-03, 2026-03-01 or 2026-03-01..2026-03-15", text)
	case from > to:
		return period{}, fmt.Errorf("the period %s ends before it starts", text)
	}
	return period{from, to}, nil
}

// previous returns the month before p if p is a month, and otherwise as many days as p has.
func (p period) previous() period {
	if p == p.from.month() {
		return (p.from - 1).month()
	}
	return period{2*p.from - p.to - 1, p.from - 1}
}

func (p period) has(d date) bool { return p.from <= d && d <= p.to }

func (p period) view() client.UsagePeriod {
	return client.UsagePeriod{From: p.from.String(), To: p.to.String()}
}

// Package window evaluates the recurring periods in which add-ons may change.
package window

import (
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // the container image has no time zone database

	"github.com/robfig/cron/v3"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// maxOpenings bounds the search for a time that two lists of windows have in common.
const maxOpenings = 2000

// unrestricted is the bit that the cron library sets in a field that is *.
const unrestricted = 1 << 63

// ErrNoCommonWindow means that no time was found at which all lists of windows are open.
var ErrNoCommonWindow = errors.New("the windows of the add-on and of its GitSync are never open together")

// List is a parsed list of windows. It is open while any of them is. An empty list is always open.
type List []window

type window struct {
	schedule cron.Schedule
	length   time.Duration
	zone     *time.Location
}

// Parse validates a spec's windows.
func Parse(specs []addons.Window) (List, error) {
	var all List
	for i, spec := range specs {
		w, err := parseWindow(spec)
		if err != nil {
			return nil, fmt.Errorf("windows[%d]: %w", i, err)
		}
		all = append(all, w)
	}
	return all, nil
}

// Warning describes the first valid window that opens more often than it seems to, or returns "". "8-14 * TUE" reads
// as the second Tuesday, but opens on about ten days a month.
func Warning(specs []addons.Window) string {
	for i, spec := range specs {
		schedule, _ := parseCron(spec.Cron) // Parse reports the error
		if s, ok := schedule.(*cron.SpecSchedule); ok && (s.Dom|s.Dow)&unrestricted == 0 {
			return fmt.Sprintf("windows[%d]: cron %q has both days of the month and weekdays, and opens on each of them: set one to *, or use two windows", i, spec.Cron)
		}
	}
	return ""
}

// Opening returns the first time, from now on, at which every list is open.
func Opening(now time.Time, lists ...List) (time.Time, error) {
	at := now
	for range maxOpenings {
		before := at
		for _, list := range lists {
			at = list.opening(at)
		}
		if at.Equal(before) {
			return at, nil
		}
	}
	return time.Time{}, ErrNoCommonWindow
}

func parseWindow(spec addons.Window) (w window, err error) {
	w.schedule, err = parseCron(spec.Cron)
	if err != nil {
		return w, err
	}
	w.length, err = time.ParseDuration(spec.Duration)
	if err != nil || w.length <= 0 {
		return w, fmt.Errorf("duration %q must be positive, such as 90m or 2h", spec.Duration)
	}
	w.zone, err = time.LoadLocation(spec.TimeZone)
	if err != nil || spec.TimeZone == "Local" {
		return w, fmt.Errorf("timeZone %q must be an IANA name, such as Europe/Berlin", spec.TimeZone)
	}
	return w, nil
}

func parseCron(text string) (cron.Schedule, error) {
	fields := strings.Fields(text)
	// The parser would also accept a TZ= prefix, which conflicts with timeZone.
	if len(fields) != 5 || strings.Contains(text, "=") {
		return nil, fmt.Errorf(`cron %q must have five fields, such as "0 22 * * MON-THU"`, text)
	}
	if _, err := cron.ParseStandard("* * * * " + fields[4]); err != nil {
		return nil, fmt.Errorf("cron %q: %w; weekdays run from SUN (0) to SAT (6), so a weekend is SAT,SUN", text, err)
	}
	schedule, err := cron.ParseStandard(text)
	if err != nil {
		return nil, fmt.Errorf("cron %q: %w", text, err)
	}
	// Start before a leap year, because the library searches only five years ahead.
	if schedule.Next(time.Date(2023, 1, 1, 0, 0, 0, 0, time.UTC)).IsZero() {
		return nil, fmt.Errorf("cron %q matches no date", text)
	}
	return schedule, nil
}

// next returns the first start after a time. Where summer time skips midnight, the library can overlook the change
// of day, so each result is checked by searching for it again.
func (w window) next(after time.Time) time.Time {
	start := w.schedule.Next(after.In(w.zone))
	for !start.IsZero() && !w.schedule.Next(start.Add(-time.Second)).Equal(start) {
		start = w.schedule.Next(start)
	}
	return start
}

// opening returns the first time, from now on, at which a window is open.
func (all List) opening(now time.Time) time.Time {
	first := now
	for i, w := range all {
		// The first start after now-length is either that of the open window, or the next one.
		start := w.next(now.Add(-w.length))
		if !start.After(now) {
			return now
		}
		if i == 0 || start.Before(first) {
			first = start
		}
	}
	return first
}

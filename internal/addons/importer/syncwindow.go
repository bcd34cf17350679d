package importer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gobwas/glob"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/window"
)

const (
	minutesPerDay  = 24 * 60
	minutesPerWeek = 7 * minutesPerDay
)

// syncWindow is an entry of an AppProject's syncWindows.
type syncWindow struct {
	Kind         string   `json:"kind"`
	Schedule     string   `json:"schedule"`
	Duration     string   `json:"duration"`
	TimeZone     string   `json:"timeZone"`
	Applications []string `json:"applications"`
	Namespaces   []string `json:"namespaces"`
	Clusters     []string `json:"clusters"`
	AndOperator  bool     `json:"andOperator"`
	ManualSync   bool     `json:"manualSync"`
}

// matches reports whether the window applies to an Application. Any of its selectors is enough, unless andOperator
// requires all that are set.
func (w syncWindow) matches(name string, spec *argoSpec) bool {
	var results []bool
	selector := func(patterns []string, values ...string) {
		if len(patterns) == 0 {
			return
		}
		results = append(results, matchesGlob(patterns, values))
	}
	to := spec.Destination
	selector(w.Applications, name)
	selector(w.Namespaces, to.Namespace)
	selector(w.Clusters, slices.DeleteFunc([]string{to.Name, to.Server}, func(s string) bool { return s == "" })...)
	return slices.Contains(results, true) && (!w.AndOperator || !slices.Contains(results, false))
}

// matchesGlob reports whether one of Argo CD's patterns matches one of the values.
func matchesGlob(patterns, values []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		g, err := glob.Compile(pattern)
		return err == nil && slices.ContainsFunc(values, g.Match)
	})
}

// convertWindows sets the windows of the app's add-ons, or refuses the app if they cannot be expressed.
func (a *app) convertWindows(project string, windows []syncWindow) {
	var allow, deny []addons.Window
	for _, w := range windows {
		length, _ := time.ParseDuration(w.Duration) // window.Parse rejects the zero of an invalid duration
		converted := addons.Window{Cron: w.Schedule, Duration: shortDuration(length), TimeZone: w.TimeZone}
		if w.Kind == "allow" {
			allow = append(allow, converted)
		} else {
			deny = append(deny, converted)
		}
		if w.ManualSync {
			a.note("AppProject %s allows manual syncs at any time, but an approved plan waits for a window", project)
		}
	}
	_, err := window.Parse(allow)
	if err == nil && len(deny) > 0 {
		allow, err = subtract(allow, deny)
		a.note("windows are the times that the deny windows of AppProject %s leave open", project)
	}
	if err != nil {
		a.refuse("the sync windows of AppProject %s cannot be carried over: %v; replace them with allow windows", project, err)
	}
	for _, d := range a.addons {
		d.Spec.Windows = allow
	}
}

// subtract returns the windows that are open when `allow` is and `deny` is not. All must repeat weekly in one zone.
func subtract(allow, deny []addons.Window) ([]addons.Window, error) {
	zone := deny[0].TimeZone
	for _, w := range slices.Concat(allow, deny) {
		fields := strings.Fields(w.Cron)
		if len(fields) == 5 && strings.Trim(fields[2]+fields[3], "*?") != "" || cmp.Or(w.TimeZone, "UTC") != cmp.Or(zone, "UTC") {
			return nil, errors.New("with a deny window, all windows must repeat daily or weekly in one time zone")
		}
	}
	allowed, err := openMinutes(allow)
	denied, denyErr := openMinutes(deny)
	if err = cmp.Or(err, denyErr); err != nil {
		return nil, err
	}
	windows := weeklyWindows(func(minute int) bool { return allowed[minute%minutesPerWeek] && !denied[minute%minutesPerWeek] }, zone)
	if len(windows) == 0 {
		return nil, errors.New("they are never open")
	}
	return windows, nil
}

// openMinutes reports for each minute of a week, from Sunday on, whether the windows are open by the wall clock.
func openMinutes(windows []addons.Window) ([]bool, error) {
	windows = slices.Clone(windows)
	for i := range windows {
		windows[i].TimeZone = ""
	}
	list, err := window.Parse(windows)
	if err != nil {
		return nil, err
	}
	sunday := time.Date(2023, 1, 1, 0, 0, 0, 0, time.UTC)
	open := make([]bool, minutesPerWeek)
	for minute := range open {
		at := sunday.Add(time.Duration(minute) * time.Minute)
		opens, _ := window.Opening(at, list) // a single list always opens
		open[minute] = opens.Equal(at)
	}
	return open, nil
}

// weeklyWindows returns a window for each run of open minutes. Runs that differ only in their day share one.
func weeklyWindows(open func(minute int) bool, zone string) (windows []addons.Window) {
	for start := range minutesPerWeek {
		if !open(start) || open(start+minutesPerWeek-1) {
			continue
		}
		end := start
		for open(end) {
			end++
		}
		at, length := fmt.Sprintf("%d %d * * ", start%60, start%minutesPerDay/60), shortDuration(time.Duration(end-start)*time.Minute)
		day := strings.ToUpper(time.Weekday(start / minutesPerDay).String()[:3])
		if i := slices.IndexFunc(windows, func(w addons.Window) bool { return strings.HasPrefix(w.Cron, at) && w.Duration == length }); i >= 0 {
			windows[i].Cron += "," + day
		} else {
			windows = append(windows, addons.Window{Cron: at + day, Duration: length, TimeZone: zone})
		}
	}
	return windows
}

// shortDuration formats 2 hours as 2h instead of 2h0m0s.
func shortDuration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.Round(time.Second).String())
}

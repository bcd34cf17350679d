package connect

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyALaunchedCrawlIsAwaited(t *testing.T) {
	for name, tt := range map[string]struct {
		// before and after are how long one connection is open before and after the command exits.
		before, after, idle time.Duration
		want                bool
	}{
		"a crawler that is starting": {idle: 2 * time.Second, want: true},
		"a daemon":                   {idle: 6 * time.Second},
		"a crawler that pauses":      {after: time.Hour, idle: 30 * time.Second, want: true},
		"a crawler that has stopped": {after: time.Hour, idle: 2 * time.Minute},
		"a forgotten browser":        {before: time.Minute, after: 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var u use

			exited := time.Now().Add(tt.before)

			if open := tt.before + tt.after; open > 0 {
				u.add(1)
				time.Sleep(open)
				u.add(-1)
			}

			time.Sleep(tt.idle)

			if got := u.crawlsInBackground(exited); got != tt.want {
				t.Errorf("%s: awaited = %t, want %t", name, got, tt.want)
			}
		})
	}
}

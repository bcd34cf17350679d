package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestUsagePageAndExport(t *testing.T) {
	s := newSharedSite(t)
	day := time.Now().UTC().AddDate(0, 0, -2).Format(time.DateOnly)
	rows := fmt.Sprintf(`{"rows":[{"day":%q,"pool":"team-a/vendor","client":"=<b>","site":"shop.test","requests":2,"bytesSent":1500}]}`, day)
	if got := s.send("operator", false, route{pattern: "PUT /v1/usage", body: rows}, ""); got.Code != http.StatusNoContent {
		t.Fatalf("import: %d %s", got.Code, got.Body)
	}
	for path, want := range map[string]string{
		"/usage?period=" + day:                                  ">=&lt;b&gt;</a>",
		"/usage?compare=previous&period=" + day:                 `<td class="number">1.5 kB<td class="number">0 B<td class="number">new`,
		"/usage?period=7d":                                      ": 1.5 kB</title>",
		"/usage?period=soon":                                    "is not a period",
		"/usage/csv?by=day&by=client&pool=vendor&period=" + day: "\n" + day + ",'=<b>,2,0,1500,0,1500,0.0000\n",
	} {
		if got := s.send("read", true, route{pattern: "GET " + path}, "").Body.String(); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q:\n%s", path, want, got)
		}
	}
}

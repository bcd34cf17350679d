package gcp

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// emptyProject answers in memory, so that a test can use a fake clock.
type emptyProject struct{}

func (emptyProject) RoundTrip(req *http.Request) (*http.Response, error) {
	status, body := http.StatusOK, `{}`
	if strings.Contains(req.URL.Path, provider.NamePrefix) {
		status, body = http.StatusNotFound, `{"error": {"code": 404, "errors": [{"reason": "notFound"}]}}`
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestBurstOfCallsMakesProgressAndStarvesNoCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := settings{Project: "p", Settings: cloud.Settings{Endpoint: "http://127.0.0.1"}, CredentialsFile: t.TempDir() + "/unused", RequestsPerSecond: 10}
		tr := newTransport(s)
		tr.base = emptyProject{}
		tr.cached.Store(&oauth2.Token{AccessToken: "token"})
		c, err := newClients(s, tr)
		if err != nil {
			t.Fatal(err)
		}
		b := &backend{clients: c, settings: s}
		attempt, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var deleted atomic.Int32
		var wg sync.WaitGroup
		for i := range 300 {
			wg.Go(func() {
				if b.Delete(attempt, provider.ID{Place: "p/europe-west1-b", Name: provider.InstanceName(fmt.Sprint(i))}) == nil {
					deleted.Add(1)
				}
			})
		}
		synctest.Wait()
		check, stop := context.WithTimeout(t.Context(), 15*time.Second)
		defer stop()
		if status := b.Check(check)[0]; !status.Ready {
			t.Errorf("Check = %+v", status)
		}
		if wg.Wait(); deleted.Load() < 60 {
			t.Errorf("%d deletes finished in the first attempt, want at least 60", deleted.Load())
		}
	})
}

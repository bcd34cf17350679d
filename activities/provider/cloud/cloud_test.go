package cloud

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/activities/provider"
)

func TestConcurrentCallersShareOneFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fetches int
		var failure error
		s := Shared[int]{Fetch: func(context.Context) (int, error) {
			fetches++
			<-time.After(time.Second)
			return fetches, failure
		}}
		round := func(maxAge time.Duration, wantFetches int) {
			t.Helper()
			var callers sync.WaitGroup
			for range 10 {
				callers.Go(func() {
					if got, err := s.Get(t.Context(), time.Now().Add(-maxAge)); !errors.Is(err, failure) || err == nil && got != wantFetches {
						t.Errorf("Get = %d, %v, want %d, %v", got, err, wantFetches, failure)
					}
				})
			}
			callers.Wait()
			if fetches != wantFetches {
				t.Fatalf("fetches = %d, want %d", fetches, wantFetches)
			}
		}
		round(time.Minute, 1)
		round(time.Minute, 1)
		round(time.Second/2, 2)
		failure = errors.New("unavailable")
		round(time.Second/2, 3)
		failure = nil
		round(time.Second, 4)
	})
}

func TestDefaultClientIsOnlyAPublicAddress(t *testing.T) {
	for own, public := range map[string]bool{"203.0.113.7": true, "10.1.2.3": false, "192.168.1.2": false, "100.64.0.9": false, "169.254.1.1": false} {
		got, err := defaultClients(netip.MustParseAddr(own))
		if public && fmt.Sprint(got) != "["+own+"/32]" || !public && !errors.Is(err, provider.ErrPermanent) {
			t.Errorf("defaultClients(%s) = %v, %v", own, got, err)
		}
	}
}

func TestClientsAreMaskedAndDefaultToTheRouteToTheAPI(t *testing.T) {
	for want, allowed := range map[string][]string{"[127.0.0.1/32]": nil, "[203.0.113.0/24]": {"203.0.113.7/24", "203.0.113.0/24"}} {
		if got, err := (Settings{AllowedClients: allowed}).Clients(t.Context(), "http://127.0.0.1:1/v1"); fmt.Sprint(got) != want {
			t.Errorf("Clients(%q) = %v, %v, want %s", allowed, got, err, want)
		}
	}
}

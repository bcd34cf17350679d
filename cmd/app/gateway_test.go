package app

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/pflag"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/internal/proxies/gateway"
)

func TestOnlyAnExplicitGatewayWaitCapsEveryWait(t *testing.T) {
	type waits struct{ unservable, servable time.Duration }

	for flag, want := range map[string]waits{
		"--gateway-grace=1m": {10 * time.Second, 2 * time.Minute},
		"--gateway-wait=10s": {10 * time.Second, 10 * time.Second},
		"--gateway-wait=5m":  {5 * time.Minute, 5 * time.Minute},
	} {
		flags := pflag.NewFlagSet("gateway", pflag.ContinueOnError)
		g := NewGateway(flags)

		if err := flags.Parse([]string{flag}); err != nil {
			t.Fatal(err)
		}

		if got := (waits{g.options.Wait, g.turnWait()}); got != want {
			t.Errorf("%s: waits = %+v, want %+v", flag, got, want)
		}
	}
}

func TestGatewayIsReadyFromItsFirstContactWithTheAPIOrAfterTheGracePeriod(t *testing.T) {
	var apiStatus atomic.Int64

	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(apiStatus.Load())) }))
	defer api.Close()

	now := clocktesting.NewFakeClock(time.Now())
	options := gateway.Options{APIURL: api.URL, Grace: time.Minute, Clock: now}
	probe := func(readiness http.Handler, status int64) int {
		apiStatus.Store(status)

		response := httptest.NewRecorder()
		readiness.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/readyz", nil))

		return response.Code
	}

	contacted := newGatewayReadiness(options)
	got := []int{probe(contacted, 503), probe(contacted, 200), probe(contacted, 503)}

	api.Close()

	cutOff := newGatewayReadiness(options)
	got = append(got, probe(cutOff, 200))

	now.Step(options.Grace)

	got = append(got, probe(cutOff, 200))
	if want := []int{503, 200, 200, 503, 200}; !slices.Equal(got, want) {
		t.Errorf("statuses = %v, want %v", got, want)
	}
}

package temporal

import (
	"net/http"
	"testing"

	"example.com/fairlead/internal/pkg/ports"
)

func TestTheUIServesOnlyLoopbackNamesUntilItStops(t *testing.T) {
	free, err := ports.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}

	defer free.Release()

	_, stop, err := serveUI(free.Ports[0])
	if err != nil {
		t.Fatal(err)
	}

	// No CLI runs, as during its restart.
	for name, want := range map[string]int{"localhost": http.StatusBadGateway, "site.example": http.StatusMisdirectedRequest} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address(free.Ports[0]), http.NoBody)
		if err != nil {
			t.Fatal(err)
		}

		request.Host = name

		response, err := http.DefaultTransport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}

		_ = response.Body.Close()

		if response.StatusCode != want {
			t.Errorf("status for %s = %d, want %d", name, response.StatusCode, want)
		}
	}

	stop()

	if err := ports.Check(address(free.Ports[0]), "--temporal-ui-port"); err != nil {
		t.Errorf("after the stop: %v", err)
	}
}

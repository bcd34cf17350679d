package leasecli_test

import (
	"net/http"
	"testing"
)

func TestTheListPassesItsFiltersToTheAPI(t *testing.T) {
	s := newShell(t)
	asked := make(chan string, 1)
	s.api.Instead = func(_ http.ResponseWriter, r *http.Request) bool {
		asked <- r.RequestURI
		return false
	}

	for want, args := range map[string][]string{
		"/v1/leases": {"ls"},
		"/v1/leases?client=shop&pool=vendor&proxy=crawl%2Fa&session=cart&target=shop.example": {
			"ls", "--client", "shop", "--pool", "vendor", "--proxy", "crawl/a", "--session", "cart", "--target", "shop.example",
		},
	} {
		s.mustRun(args...)

		if got := <-asked; got != want {
			t.Errorf("%v requests %s, want %s", args, got, want)
		}
	}
}

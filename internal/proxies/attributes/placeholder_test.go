package attributes_test

import (
	"slices"
	"testing"

	"example.com/fairlead/internal/proxies/attributes"
)

func TestFill(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, country, want string }{
		{"bob-country-{country}-session-{session}", "de", "bob-country-de-session-s1"},
		{"bob-country-{country}-session-{session}", "", "bob-session-s1"},
		{"bob-cc-{country=us}", "", "bob-cc-us"},
		{"bob-cc-{country=us}", "de", "bob-cc-de"},
		{"secret_country-{country}_session-{session}", "", "secret_session-s1"},
		{"bob__cr.{country};sessid.{session}", "de", "bob__cr.de;sessid.s1"},
		{"bob-{country}", "", "bob"},
		{"bob-country-{country}", "de-zone-premium", "bob"},
		{"bob-st-{country}-sessid-{session}", "us_california", "bob-st-us_california-sessid-s1"},
		{"hl_1a2b-zone-res_1-st-{country}", "us_california", "hl_1a2b-zone-res_1-st-us_california"},
		{"secret_country-{country}", "de_streaming", "secret"},
		{"bob-cc-{country}_session-{session}", "de_streaming", "bob_session-s1"},
		{"bob-country-{country}", "de__x", "bob"},
		{"pa{ss}{", "", "pa{"},
		{"plain", "de", "plain"},
	} {
		if got := attributes.FillPlaceholders(c.text, map[string]string{"country": c.country, "session": "s1"}); got != c.want {
			t.Errorf("Fill(%q) with country %q = %q, want %q", c.text, c.country, got, c.want)
		}
	}
}

func TestNamesAreSortedAndDistinct(t *testing.T) {
	t.Parallel()

	got := attributes.PlaceholderNames("bob-{session}-{country=us}", "pw_{session}")
	if want := []string{"country", "session"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

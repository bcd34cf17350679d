package console_test

import (
	"strings"
	"testing"
)

func TestAFormSaysFirstThatItCannotSave(t *testing.T) {
	s := newSite(t)

	for form, want := range map[string]bool{"add-hetzner": true, "create-token": true, "limit-site": true, "add-alert": true, "create-pool": false} {
		page := s.do("operator", "GET /forms/"+form).Body.String()
		if got := strings.Contains(page, "This form cannot save"); got != want {
			t.Errorf("%s has the notice: %t, want %t", form, got, want)
		}
	}

	page := s.do("operator", "POST /forms/create-token name=shop").Body.String()
	if !strings.Contains(page, "does not work until") || strings.Contains(page, "run your crawler") {
		t.Errorf("the page does not say that the token is unsaved:\n%s", page)
	}
}

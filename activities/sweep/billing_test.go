package sweep

import (
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/providertype"
)

func TestAgeTakesTheInstanceNearestTheEndOfItsHour(t *testing.T) {
	for want, ages := range map[string][]string{"": {"51m"}, "52m": {"52m"}, "56m": {"65m", "53m", "56m", "59m"}, "65m": {"65m"}} {
		var pairs []pair
		for _, text := range ages {
			age, _ := time.ParseDuration(text)
			pairs = append(pairs, aPair(text, maxAge(time.Hour), aged(age)))
		}
		v, got := viewOf(pairs...), ""

		v.billing = providertype.BillingOf("hetzner")
		for _, p := range v.expired() {
			got += p.Name
		}
		if got != want {
			t.Errorf("of %v, replaces %q, want %q", ages, got, want)
		}
	}
}

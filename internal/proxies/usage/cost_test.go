package usage

import (
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/lease"
)

func price(currency, perGB, perHour, perMonth string, since time.Time) Price {
	amount := func(text string) *big.Rat {
		r, _ := new(big.Rat).SetString(text)
		return r
	}
	return Price{currency, amount(perGB), amount(perHour), amount(perMonth), since}
}

func TestCostIsSharedByBytesAndNeverMixesCurrencies(t *testing.T) {
	s := newStore(t)
	midnight := noon.Truncate(24 * time.Hour)
	s.prices = map[string]Price{
		"a/vendor": price("USD", "0.1", "0", "31", midnight), "a/own": price("EUR", "0", "0.01", "0", midnight), "a/spare": price("USD", "0", "0", "62", midnight),
	}
	s.check(s.Add(t.Context(), "1", []Entry{
		{Key{"a/vendor", "c", "shop.test"}, client.UsageCounts{Requests: 2500, Succeeded: 2000, Unsuccessful: 500, BytesReceived: 3e9}},
		{Key{"a/vendor", "c", "news.test"}, client.UsageCounts{Tunnels: 5, BytesReceived: 1e9}},
		{Key{"a/own", "c", "shop.test"}, client.UsageCounts{Requests: 100, Succeeded: 100, Tunnels: 1, BytesReceived: 1e6}},
		{Key{Pool: "a/own"}, client.UsageCounts{InstanceSeconds: 12 * 3600}},
		entry("a/free", "c", "shop.test", 1),
	}, noon))
	s.restart(noon)

	shop := []client.Cost{
		{Currency: "EUR", Amount: "0.120000", PerThousand: "1.200000", OutcomeHidden: true}, {Currency: "USD", Amount: "1.050000", PerThousand: "0.525000"},
	}
	want := &client.UsageCost{
		Rows:     [][]client.Cost{shop, {{Currency: "USD", Amount: "0.350000", OutcomeHidden: true}}, {{Currency: "USD", Amount: "2.000000"}}},
		Total:    []client.Cost{shop[0], {Currency: "USD", Amount: "3.400000", PerThousand: "1.700000", OutcomeHidden: true}},
		Unpriced: []string{"a/free"},
		// Half a day of March's 31 has passed, so instance time is multiplied by 62. The traffic counts as a day's, and 30.5 days remain.
		Month: []client.CostForecast{
			{Pool: "a/own", Currency: "EUR", SoFar: "0.120000", Forecast: "7.440000", RateSince: midnight},
			{Pool: "a/spare", Currency: "USD", SoFar: "2.000000", Forecast: "62.000000", RateSince: midnight},
			{Pool: "a/vendor", Currency: "USD", SoFar: "1.400000", Forecast: "43.600000", RateSince: midnight},
			{Currency: "EUR", SoFar: "0.120000", Forecast: "7.440000"},
			{Currency: "USD", SoFar: "3.400000", Forecast: "105.600000"},
		},
	}
	if diff := cmp.Diff(want, s.query(client.UsageQuery{Period: "month", By: []string{"site"}}, noon).Cost); diff != "" {
		t.Errorf("by site (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(shop, s.query(client.UsageQuery{Site: "shop.test"}, noon).Cost.Total); diff != "" {
		t.Errorf("one site (-want +got):\n%s", diff)
	}
}

func TestEachStartedHourIsBilledOnce(t *testing.T) {
	s := newStore(t)
	s.prices = map[string]Price{"a/own": price("EUR", "0", "1", "0", noon)}
	for _, step := range []struct {
		minute   int
		instance string
		want     string
	}{{1, "first", "1.000000"}, {60, "first", "1.000000"}, {61, "first", "2.000000"}, {62, "replacement", "3.000000"}, {121, "replacement", "3.000000"}} {
		now := noon.Add(time.Duration(step.minute) * time.Minute)
		if step.minute == 60 {
			s.restart(now)
		}
		s.check(s.CountInstances(t.Context(), []Instance{{Pool: "a/own", Since: noon, ID: step.instance, BillingPeriod: time.Hour}}, now))
		if got := s.query(client.UsageQuery{}, now).Cost.Total[0].Amount; got != step.want {
			t.Errorf("cost at minute %d = %s, want %s", step.minute, got, step.want)
		}
	}
}

func TestRecordOfRelease040HasAnUnknownOutcome(t *testing.T) {
	s := newStore(t)
	s.prices = map[string]Price{"a/vendor": price("USD", "2", "1", "0", noon)}
	s.check(s.load(lease.Change{Key: "2026-03-01\x00a/vendor\x00c\x00shop.test", Value: encodeNumbers(10, 0, 0, 1e9, 3600)}))
	want := []client.Cost{{Currency: "USD", Amount: "3.000000", OutcomeHidden: true}}
	if diff := cmp.Diff(want, s.query(client.UsageQuery{}, noon).Cost.Total); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestForecastExtrapolatesTrafficFromAtLeastADay(t *testing.T) {
	// The pool has spent 3 USD, and 30.5 days remain.
	for age, want := range map[time.Duration]string{35 * time.Second: "94.500000", 24 * time.Hour: "94.500000", 48 * time.Hour: "48.750000"} {
		s := newStore(t)
		s.prices = map[string]Price{"a/vendor": price("USD", "100", "0", "0", noon.Add(-age))}
		s.check(s.Add(t.Context(), "1", []Entry{{Key{"a/vendor", "c", "shop.test"}, client.UsageCounts{Requests: 3, BytesReceived: 30e6}}}, noon))
		if got := s.query(client.UsageQuery{}, noon).Cost.Month[0].Forecast; got != want {
			t.Errorf("forecast at age %s = %s, want %s", age, got, want)
		}
	}
}

func TestEachDayRetainsItsPrice(t *testing.T) {
	s := newStore(t)
	day := func(n int) time.Time { return noon.AddDate(0, 0, n-1) }
	setPrice := func(n int, currency, perGB, perMonth string) {
		s.prices = map[string]Price{"a/vendor": price(currency, perGB, "0", perMonth, noon)}
		s.check(s.RecordPrices(t.Context(), s.prices, day(n)))
	}
	want := func(when string, n int, want ...string) {
		t.Helper()
		s.restart(day(n))
		cost := s.query(client.UsageQuery{Period: "month"}, day(n)).Cost
		var total, soFar []string
		for _, c := range cost.Total {
			total = append(total, c.Amount+" "+c.Currency)
		}
		for _, f := range cost.Month {
			if f.Pool != "" {
				soFar = append(soFar, f.SoFar+" "+f.Currency)
			}
		}
		if !slices.Equal(total, want) || !slices.Equal(soFar, want) {
			t.Errorf("%s: total %v, this month %v; want %v", when, total, soFar, want)
		}
	}
	useGB := func(n int) {
		s.check(s.Add(t.Context(), day(n).String(), []Entry{{Key{"a/vendor", "c", "shop.test"}, client.UsageCounts{Requests: 1, BytesReceived: 1e9}}}, day(n)))
	}

	useGB(1)
	useGB(2)
	setPrice(2, "USD", "35", "31")
	setPrice(2, "USD", "3.5", "31")
	want("a first price, corrected on its day", 2, "9.000000 USD")
	useGB(3)
	setPrice(3, "USD", "7", "62")
	want("a higher price", 3, "18.000000 USD")
	useGB(4)
	setPrice(4, "EUR", "5", "31")
	want("another currency", 4, "6.000000 EUR", "18.000000 USD")
	s.prices = nil
	want("a deleted pool", 10, "6.000000 EUR", "18.000000 USD")
	for _, f := range s.query(client.UsageQuery{}, day(10)).Cost.Month {
		if f.Forecast != f.SoFar {
			t.Errorf("a deleted pool is expected to cost more: %+v", f)
		}
	}

	hidden, err := s.Query(client.UsageQuery{Period: "month"}, func(k Key) bool { return k.Client == "c" }, nil, day(10))
	if err != nil || hidden.Cost != nil {
		t.Errorf("a crawler that may not read the pool gets the cost %+v and the error %v", hidden.Cost, err)
	}
	for range 4 {
		s.check(s.Expire(t.Context(), day(100)))
	}
	s.restart(day(100))
	if len(s.days) != 0 {
		t.Errorf("%d expired days are still stored", len(s.days))
	}
}

func TestProbesCostTheirBytesAndNoShareOfTheFee(t *testing.T) {
	s := newStore(t)
	s.prices = map[string]Price{"a/vendor": price("USD", "2", "0", "31", noon.Truncate(24*time.Hour))}
	s.check(s.Add(t.Context(), "1", []Entry{entry("a/vendor", "c", "shop.test", 1e9), entry("a/vendor", client.ProbeClient, "", 3e9)}, noon))
	for name, want := range map[string]string{"c": "3.000000", client.ProbeClient: "6.000000", "": "9.000000"} {
		if got := s.query(client.UsageQuery{Client: name}, noon).Cost.Total[0].Amount; got != want {
			t.Errorf("cost of client %q = %s, want %s", name, got, want)
		}
	}
}

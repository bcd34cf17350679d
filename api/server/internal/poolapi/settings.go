package poolapi

import (
	"cmp"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools"
)

// settingsOf returns the settings that spec has. Its result shares no memory with spec.
func settingsOf(spec *crawl.ProxyPoolSpec) *apiclient.PoolSettings {
	spec = spec.DeepCopy()
	t := spec.Template.Spec
	s := &apiclient.PoolSettings{Provider: orNil(t.Provider), Replicas: spec.Replicas, MaxLeases: orNil(t.MaxLeases)}
	if a := spec.Autoscale; a != nil {
		s.Replicas = nil
		s.Min = &a.Min
		s.Max = &a.Max
		s.IdleAfter = durationText(a.IdleAfter)
		s.WakeTo = orNil(a.WakeTo)
	}
	if t.Replacement != nil && t.Replacement.Bans != nil {
		s.ReplaceAfterBans = &t.Replacement.Bans.Count
		s.BanWindow = durationText(t.Replacement.Bans.Window)
	}
	if t.HealthCheck != nil {
		s.ProbeInterval = durationText(t.HealthCheck.Interval)
	}
	if p := spec.Price; p != nil {
		s.Currency = &p.Currency
		s.PricePerGB = orNil(p.PerGB)
		s.PricePerHour = orNil(p.PerInstanceHour)
		s.PricePerMonth = orNil(p.PerMonth)
	}
	if l := spec.ByteLimit; l != nil {
		s.DailyLimit = (*string)(l.Daily)
		s.MonthlyLimit = (*string)(l.Monthly)
		s.ResetDay = l.ResetDay
	}
	if spec.List != nil {
		s.Exclude = excluded(spec.List)
	}
	return s
}

func setSize(pool *crawl.ProxyPool, set apiclient.PoolSettings) error {
	spec := &pool.Spec

	autoscales := set.Min != nil || set.Max != nil || isSet(set.IdleAfter) || ptr.Deref(set.WakeTo, 0) != 0
	switch {
	case set.Replicas != nil && autoscales:
		return wrong("replicas", "replicas is a fixed size, and min, max, the size on waking and the idle time let demand set it; give only one of the two")
	case set.Replicas != nil:
		spec.Replicas = set.Replicas
		spec.Autoscale = nil
	case autoscales, spec.Autoscale != nil:
		return setAutoscale(pool, set)
	}
	return nil
}

// setAutoscale starts or changes autoscaling. A pool exists for its addresses, so it wakes to the size that it had. One
// that already autoscales without wakeTo gets it only on request, because it may then start more instances.
func setAutoscale(pool *crawl.ProxyPool, set apiclient.PoolSettings) error {
	size := max(1, pool.Size())
	starts := pool.Spec.Autoscale == nil
	a := cmp.Or(pool.Spec.Autoscale, &crawl.PoolAutoscale{Min: size, Max: max(size, ptr.Deref(set.WakeTo, 0)), WakeTo: 1})
	pool.Spec.Autoscale = a
	formerMin := a.Min

	if starts {
		a.Min = 0
	}

	assign(&a.Min, set.Min)
	assign(&a.Max, set.Max)

	// Any other minimum is the size that its owner wants to pay for.
	if a.WakeTo > 0 && a.Min == 0 {
		a.WakeTo = max(a.WakeTo, formerMin)
	}

	a.WakeTo = min(a.WakeTo, a.Max)

	assign(&a.WakeTo, set.WakeTo)

	if set.WakeTo != nil && a.WakeTo > a.Max {
		// The console sends an unchanged wakeTo with a new max.
		field := "wakeTo"
		if set.Max != nil {
			field = "max"
		}

		return wrong(field, "the pool cannot wake to %d proxies, because its largest size is %d", a.WakeTo, a.Max)
	}

	return assignDuration(&a.IdleAfter, set.IdleAfter)
}

func setTemplate(t *crawl.ProxyTemplateSpec, set apiclient.PoolSettings) error {
	assign(&t.Provider, set.Provider)
	assign(&t.MaxLeases, set.MaxLeases)
	if set.ProbeInterval != nil {
		t.HealthCheck = cmp.Or(t.HealthCheck, &crawl.HealthCheck{})
		if err := assignDuration(&t.HealthCheck.Interval, set.ProbeInterval); err != nil {
			return err
		}
	}
	if set.ReplaceAfterBans == nil && set.BanWindow == nil {
		return nil
	}
	t.Replacement = cmp.Or(t.Replacement, &crawl.Replacement{})
	bans := cmp.Or(t.Replacement.Bans, &crawl.BanLimit{})
	assign(&bans.Count, set.ReplaceAfterBans)
	t.Replacement.Bans = bans
	if bans.Count == 0 {
		t.Replacement.Bans = nil
		if isSet(set.BanWindow) {
			return wrong("banWindow", "a ban window needs the number of bans after which a proxy is replaced")
		}
	}
	return assignDuration(&bans.Window, set.BanWindow)
}

func setPrice(spec *crawl.ProxyPoolSpec, set apiclient.PoolSettings) error {
	price := cmp.Or(spec.Price, &crawl.PoolPrice{})
	assign(&price.Currency, set.Currency)
	assign(&price.PerGB, set.PricePerGB)
	assign(&price.PerInstanceHour, set.PricePerHour)
	assign(&price.PerMonth, set.PricePerMonth)
	spec.Price = price
	switch {
	case price.PerGB+price.PerInstanceHour+price.PerMonth == "" && !isSet(set.Currency):
		spec.Price = nil
	case price.Currency == "":
		return wrong("currency", "a price needs a currency, such as USD")
	}
	return nil
}

func setByteLimit(spec *crawl.ProxyPoolSpec, set apiclient.PoolSettings) error {
	limit := cmp.Or(spec.ByteLimit, &crawl.ByteLimit{})
	if set.DailyLimit != nil {
		limit.Daily = orNil(crawl.ByteSize(*set.DailyLimit))
	}
	if set.MonthlyLimit != nil {
		limit.Monthly = orNil(crawl.ByteSize(*set.MonthlyLimit))
	}
	if limit.Monthly == nil {
		limit.ResetDay = nil
	}
	if set.ResetDay != nil {
		limit.ResetDay = orNil(*set.ResetDay)
	}
	if limit.ResetDay != nil && limit.Monthly == nil {
		return wrong("resetDay", "a reset day needs a monthly limit")
	}
	spec.ByteLimit = orNil(*limit)
	return nil
}

func refuse(format string, args ...any) error {
	return pools.RefusedError(fmt.Sprintf(format, args...))
}

func assign[T string | int32](field, value *T) {
	if value != nil {
		*field = *value
	}
}

func assignDuration(field **metav1.Duration, text *string) error {
	if text == nil {
		return nil
	}
	*field = nil
	if *text == "" {
		return nil
	}
	d, err := time.ParseDuration(*text)
	if err != nil {
		return refuse("%q is not a duration such as 90s, 10m or 24h", *text)
	}
	*field = &metav1.Duration{Duration: d}
	return nil
}

func durationText(d *metav1.Duration) *string {
	if d == nil {
		return nil
	}
	return new(d.Duration.String())
}

func isSet(text *string) bool { return text != nil && *text != "" }

func orNil[T comparable](value T) *T {
	if value == *new(T) {
		return nil
	}
	return &value
}

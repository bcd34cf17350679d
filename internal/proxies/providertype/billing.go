package providertype

import (
	"fmt"
	"strings"
	"time"
)

// This file times the deletion of instances on clouds that bill each started period, such as an hour, in full.

// BillingEventReason is the reason of the Event that carries a Warning.
const BillingEventReason = "WastesPaidTime"

const (
	// deletionMargin is the time that is allowed for deleting a drained instance.
	deletionMargin = 2 * time.Minute
	// sweepDelay is how late a sweep may notice that an instance has expired.
	sweepDelay = time.Minute
	// toleratedWaste is the fraction of the billed time that a setting may leave unused without a warning.
	toleratedWaste = 0.1
)

// BillingPeriod is a billing period. The zero value stands for billing by the second.
type BillingPeriod time.Duration

// BillingOf returns the billing period of a provider type.
func BillingOf(providerType string) BillingPeriod {
	return BillingPeriod(Named(providerType).BillingPeriod)
}

// Unused returns the paid time that is lost if an instance of the given age is removed now. If the drain and the
// deletion could extend into the next period, that period is lost too.
func (p BillingPeriod) Unused(age, drain time.Duration) time.Duration {
	if p == 0 {
		return 0
	}
	return p.billed(age+p.removalTime(drain)) - age
}

// ExpiryAge returns the age at which to start replacing an instance that is due between the ages earliest and maxAge.
// That is shortly before the end of the period that contains earliest, unless maxAge comes first.
func (p BillingPeriod) ExpiryAge(earliest, maxAge, drain time.Duration) time.Duration {
	if p == 0 {
		return earliest
	}
	if age := p.billed(earliest) - p.removalTime(drain) - sweepDelay; age <= maxAge {
		return age
	}
	return earliest
}

// Warning describes how replacement.maxAge and autoscale.idleAfter waste paid time, or returns "". Pass 0 for a
// setting that does not apply.
func (p BillingPeriod) Warning(maxAge, idleAfter time.Duration) string {
	if p == 0 {
		return ""
	}
	var problems []string
	if billed := p.billed(maxAge); wasteful(maxAge, billed) {
		problems = append(problems, fmt.Sprintf("replacement.maxAge %s can cost %s per instance (use %[2]s)", short(maxAge), short(billed)))
	}
	// An idle instance is removed only after idleAfter, so a whole period is already too long.
	if billed := p.billed(idleAfter + deletionMargin); idleAfter > 0 && wasteful(idleAfter, billed) {
		better := billed - time.Duration(p)/12
		problems = append(problems, fmt.Sprintf("autoscale.idleAfter %s costs %s after a short burst (use %s)", short(idleAfter), short(billed), short(better)))
	}
	if problems == nil {
		return ""
	}
	return fmt.Sprintf("the provider bills each started %s, so %s", short(time.Duration(p)), strings.Join(problems, ", and "))
}

// billed rounds an age up to whole periods.
func (p BillingPeriod) billed(age time.Duration) time.Duration {
	return (age + time.Duration(p) - 1).Truncate(time.Duration(p))
}

// removalTime returns the time from the start of a drain to the deletion. Drains rarely last as long as a long timeout.
func (p BillingPeriod) removalTime(drain time.Duration) time.Duration {
	return min(drain, time.Duration(p)/4) + deletionMargin
}

func wasteful(used, billed time.Duration) bool {
	return float64(billed-used) > toleratedWaste*float64(billed)
}

// short formats d as a user would write it: 1h rather than 1h0m0s.
func short(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

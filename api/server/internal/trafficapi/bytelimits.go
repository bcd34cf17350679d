package trafficapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/usage"
	"example.com/fairlead/internal/status/attention"
)

// The values of apiclient.ByteLimit.Period.
const (
	periodDaily   = "daily"
	periodMonthly = "monthly"
)

// Limits returns the state of every byte limit.
func (u *Usage) Limits(ctx context.Context, e *lease.Engine) ([]apiclient.ByteLimit, error) {
	return u.currentLimits(ctx, e, nil, func(string) bool { return true })
}

// AddByteLimits sets the fields of synced that describe the byte limits of who's token, and of the pools in who's
// namespaces.
func (u *Usage) AddByteLimits(ctx context.Context, e *lease.Engine, who *httpapi.Caller, synced *reservation.Synced) error {
	limits, err := u.currentLimits(ctx, e, who.Namespaces(access.ScopeCrawler), func(client string) bool { return client == who.Client })
	synced.PoolLimits = map[string]string{}
	// A monthly limit overwrites the daily one, because it resets later.
	for _, l := range limits {
		switch {
		case !l.Reached():
			synced.BytesLeft = append(synced.BytesLeft, reservation.BytesLeft{Pool: l.Pool, Bytes: l.Limit - l.Used})
		case l.Pool == "":
			synced.TokenLimit = l.Message
		default:
			synced.PoolLimits[l.Pool] = l.Message
		}
	}
	return err
}

func (u *Usage) currentLimits(ctx context.Context, e *lease.Engine, namespaces access.Namespaces, ofClient func(string) bool) ([]apiclient.ByteLimit, error) {
	limits := u.configuredLimits(namespaces, ofClient)
	// Without limits, a gateway need not wait for a new leader to load the totals.
	if len(limits) == 0 {
		return nil, nil
	}
	l, err := u.ledgerOf(ctx, e)
	if err != nil {
		return nil, err
	}
	return u.measure(l, limits), nil
}

// configuredLimits returns the sorted limits of some pools and tokens, without their state.
func (u *Usage) configuredLimits(namespaces access.Namespaces, ofClient func(string) bool) (limits []apiclient.ByteLimit) {
	for _, pool := range u.Fleet.Pools(namespaces) {
		if pool.Spec.ByteLimit != nil {
			// The CRD refuses an invalid size. If one were stored anyway, its limit would be 0.
			own, _ := LimitsOf(apiclient.ByteLimit{Pool: pool.Namespace + "/" + pool.Name}, pool.Spec.ByteLimit)
			limits = append(limits, own...)
		}
	}
	for _, l := range u.TokenLimits() {
		if ofClient(l.Client) {
			limits = append(limits, l)
		}
	}
	slices.SortFunc(limits, func(a, b apiclient.ByteLimit) int {
		return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Period, b.Period))
	})
	return limits
}

// LimitsOf returns a copy of `owner` for each size in spec, which may be nil.
func LimitsOf(owner apiclient.ByteLimit, spec *crawl.ByteLimit) (limits []apiclient.ByteLimit, err error) {
	if spec == nil {
		return nil, nil
	}
	for period, size := range map[string]*crawl.ByteSize{periodDaily: spec.Daily, periodMonthly: spec.Monthly} {
		if size == nil {
			continue
		}
		n, invalid := size.Bytes()
		if invalid != nil {
			err = fmt.Errorf("%s: %w", period, invalid)
		}
		limit := owner
		limit.Period, limit.Limit = period, n
		if period == periodMonthly && spec.ResetDay != nil {
			limit.ResetDay = *spec.ResetDay
		}
		limits = append(limits, limit)
	}
	if len(limits) == 0 {
		return nil, errors.New("set daily, monthly or both; omit it for no limit")
	}
	return limits, cmp.Or(err, checkResetDay(spec))
}

func checkResetDay(spec *crawl.ByteLimit) error {
	if day := spec.ResetDay; day != nil && (*day < 1 || *day > 31 || spec.Monthly == nil) {
		return errors.New("resetDay must be between 1 and 31, and requires monthly")
	}
	return nil
}

// billingMonth returns the start and the end of the month that contains today, if months start on resetDay. A month
// without that day starts on its last day.
func billingMonth(today time.Time, resetDay int) (from, until time.Time) {
	resetIn := func(month time.Month) time.Time {
		last := time.Date(today.Year(), month+1, 0, 0, 0, 0, 0, time.UTC)
		return last.AddDate(0, 0, min(resetDay, last.Day())-last.Day())
	}
	month := today.Month()
	if today.Before(resetIn(month)) {
		month--
	}
	return resetIn(month), resetIn(month + 1)
}

// measure fills in the state of limits, and returns them.
func (u *Usage) measure(totals *usage.Ledger, limits []apiclient.ByteLimit) []apiclient.ByteLimit {
	today := u.Clock.Now().UTC().Truncate(24 * time.Hour)
	for i := range limits {
		l, from := &limits[i], today
		l.ResetsAt = today.AddDate(0, 0, 1)
		if l.Period == periodMonthly {
			from, l.ResetsAt = billingMonth(today, max(1, int(l.ResetDay)))
		}
		l.Used = totals.Bytes(l.Pool, l.Client, from, l.ResetsAt)
		l.Message = describeLimit(l)
	}
	return limits
}

func describeLimit(l *apiclient.ByteLimit) string {
	subject := "pool " + l.Pool
	if l.Pool == "" {
		subject = "token " + l.Client
	}
	state := "used " + text.Bytes(l.Used) + " of"
	if l.Reached() {
		state = "reached"
	}
	message := fmt.Sprintf("%s has %s its %s limit of %s, which resets at %s",
		subject, state, l.Period, text.Bytes(l.Limit), l.ResetsAt.Format("2006-01-02 15:04 UTC"))
	if l.Near() {
		message += "; to allow more, raise it with " + attention.LimitCommand(*l)
	}
	return message
}

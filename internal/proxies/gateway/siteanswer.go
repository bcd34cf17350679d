package gateway

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
)

// A client reacts to the statuses that its site sends, for example by sleeping after a 429. So a request that was never
// sent, because the site answers others with 429, gets that status. After any other refusal it gets a 503, which
// crawlers retry; by default, Scrapy would drop the page after a 403.

// siteAnswer is the refusal with which a site has paused or slowed a crawl.
type siteAnswer struct {
	status int
	// isLimit is true if the refusal is known not to concern its page.
	isLimit bool
	// until is the end of the longest wait that the site has asked for.
	until time.Time
}

// recordSiteAnswer records a refusal that keeps other requests waiting.
func (f *failover) recordSiteAnswer(o pacing.Outcome, isLimit bool) {
	f.holding.mu.Lock()
	defer f.holding.mu.Unlock()

	f.holding.answers.Limit = maxSites

	// A forbidden page must not replace the status of a current limit.
	answer, _ := f.holding.answers.Get(f.target.host)
	if answer.isLimit && !isLimit && time.Since(answer.until) < slots.MaxTurnWait {
		return
	}

	wait := max(o.Wait, time.Until(answer.until))
	f.holding.answers.Set(f.target.host, siteAnswer{status: o.Status, isLimit: isLimit, until: time.Now().Add(wait)})
}

// withSiteStatus returns err with the status 429, if err is due to the site's 429s.
func (f *failover) withSiteStatus(err error) error {
	refusal, ok := errors.AsType[*slots.Refusal](err)
	if !ok {
		return err
	}

	f.holding.mu.Lock()
	answer, _ := f.holding.answers.Get(f.target.host)
	f.holding.mu.Unlock()

	// A site that has refused nothing has announced in a header that no request remains.
	status := cmp.Or(answer.status, http.StatusTooManyRequests)
	waitLeft := time.Until(answer.until)
	coolsDown := refusal.Cause == reservation.CauseCooldown && waitLeft > 0

	if bySite := refusal.BySite || coolsDown; !bySite || status != http.StatusTooManyRequests {
		return err
	}

	passedOn := *refusal
	passedOn.Status = status
	passedOn.BySite = true
	passedOn.RetryAfter = cmp.Or(refusal.RetryAfter, waitLeft)

	return &passedOn
}

package sweep

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func TestAge(t *testing.T) {
	const day = 24 * time.Hour
	// fleet returns size Proxies. The first old of them have expired, the most overdue first.
	fleet := func(size, old int, changes ...change) []pair {
		var all []pair
		for i := range size {
			age := time.Hour
			if i < old {
				age = 10*day - time.Duration(i)*time.Hour
			}
			all = append(all, aPair(fmt.Sprintf("p%02d", i), append([]change{maxAge(day), aged(age)}, changes...)...))
		}
		return all
	}
	long := strings.Repeat("é", 200) // too long for the status to store verbatim
	replacedFor := func(value string) func(*crawl.Proxy) {
		return func(p *crawl.Proxy) {
			p.Annotations[crawl.AnnotationReplace], p.Status.ObservedReplace = value, value
		}
	}
	tests := map[string]struct {
		pairs []pair
		want  []string
	}{
		"a young instance":                            {pairs: fleet(1, 0)},
		"an old one":                                  {pairs: fleet(1, 1), want: []string{"p00"}},
		"an old one at a banned address":              {pairs: fleet(1, 1, reason(wire.ReasonSameAddress)), want: []string{"p00"}},
		"one just over the age":                       {pairs: []pair{aPair("a", maxAge(day), aged(day))}, want: []string{"a"}},
		"one a tenth under the age":                   {pairs: []pair{aPair("a", maxAge(day), aged(day*9/10-time.Second))}},
		"no maxAge":                                   {pairs: []pair{aPair("a", aged(100*day))}},
		"an unknown age":                              {pairs: fleet(1, 1, inst(func(i *provider.Instance) { i.CreatedAt = time.Time{} }))},
		"an unlisted instance":                        {pairs: fleet(1, 1, noInstance)},
		"another incarnation":                         {pairs: fleet(1, 1, inst(func(i *provider.Instance) { i.Incarnation = 4 }))},
		"a paused Proxy":                              {pairs: fleet(1, 1, annotated(crawl.AnnotationPaused, "true"))},
		"a Proxy that is being deleted":               {pairs: fleet(1, 1, deleting)},
		"a Proxy that waits":                          {pairs: fleet(1, 1, phase(crawl.PhaseWaiting))},
		"a pending request is not overwritten":        {pairs: fleet(1, 1, annotated(crawl.AnnotationReplace, "by hand"))},
		"a completed request is overwritten":          {pairs: fleet(1, 1, annotated(crawl.AnnotationReplace, "by hand"), editProxy(func(p *crawl.Proxy) { p.Status.ObservedReplace = "by hand" })), want: []string{"p00"}},
		"a completed maxAge request is not repeated":  {pairs: fleet(1, 1, annotated(crawl.AnnotationReplace, "max-age/3"), editProxy(func(p *crawl.Proxy) { p.Status.ObservedReplace = "max-age/3" }))},
		"at least one at a time":                      {pairs: fleet(5, 5), want: []string{"p00"}},
		"a tenth at a time, the oldest first":         {pairs: fleet(29, 29), want: []string{"p00", "p01"}},
		"replacements in progress use the budget":     {pairs: append(fleet(29, 29), aPair("x", phase(crawl.PhaseDraining))), want: []string{"p00", "p01"}},
		"replacements in progress exhaust the budget": {pairs: append(fleet(18, 18), aPair("x", phase(crawl.PhaseReplacing)), aPair("y", phase(crawl.PhaseProvisioning)))},
		"a pending request uses the budget":           {pairs: append(fleet(8, 8), aPair("x", annotated(crawl.AnnotationReplace, "by hand")))},
		"a completed long request uses no budget": {pairs: append(fleet(8, 8), aPair("x", annotated(crawl.AnnotationReplace, long), editProxy(func(p *crawl.Proxy) {
			p.Status.ObservedReplace = p.ReplaceAsked()
		}))), want: []string{"p00"}},
		"a completed long request does not prevent expiry": {pairs: fleet(1, 1, annotated(crawl.AnnotationReplace, long), editProxy(func(p *crawl.Proxy) {
			p.Status.ObservedReplace = p.ReplaceAsked()
		})), want: []string{"p00"}},
		"a Proxy without a phase uses the budget":          {pairs: append(fleet(8, 8), aPair("x", phase("")))},
		"a Pending Proxy uses the budget":                  {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhasePending)))},
		"a Waiting Proxy uses the budget":                  {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhaseWaiting), noInstance))},
		"a Failed Proxy uses the budget":                   {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhaseFailed), noInstance))},
		"an unhealthy replacement uses the budget":         {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhaseUnhealthy), editProxy(replacedFor("max-age/2"))))},
		"an unhealthy original uses no budget":             {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhaseUnhealthy))), want: []string{"p00"}},
		"an unhealthy manual replacement uses no budget":   {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhaseUnhealthy), editProxy(replacedFor("by hand")))), want: []string{"p00"}},
		"a healthy replacement uses no budget":             {pairs: append(fleet(8, 8), aPair("x", editProxy(replacedFor("max-age/2")))), want: []string{"p00"}},
		"a paused Failed Proxy uses no budget":             {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhaseFailed), annotated(crawl.AnnotationPaused, "true"))), want: []string{"p00"}},
		"a deleted Failed Proxy uses no budget":            {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhaseFailed), deleting)), want: []string{"p00"}},
		"failed replacements stop at a tenth of the fleet": {pairs: append(fleet(18, 18), aPair("x", phase(crawl.PhaseFailed)), aPair("y", phase(crawl.PhaseWaiting)))},
		"a deleted Draining Proxy uses no budget":          {pairs: append(fleet(8, 8), aPair("x", deleting, phase(crawl.PhaseDraining))), want: []string{"p00"}},
		"another provider's Proxy uses no budget":          {pairs: append(fleet(8, 8), aPair("x", phase(crawl.PhaseDraining), editProxy(func(p *crawl.Proxy) { p.Spec.Provider = "gcp" }))), want: []string{"p00"}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, p := range viewOf(tt.pairs...).expired() {
				got = append(got, p.Name)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("asked to replace (-want +got):\n%s", diff)
			}
		})
	}
}

// TestAgeIsJittered checks that instances created together expire at different times, and that each expiry time
// is stable.
func TestAgeIsJittered(t *testing.T) {
	seen := map[time.Time]bool{}
	for i := range 100 {
		v := viewOf(aPair(fmt.Sprint(i), maxAge(100*time.Hour), aged(time.Hour)))
		since := v.expiresAt(&v.proxies[0], v.instances())
		if again := v.expiresAt(&v.proxies[0], v.instances()); !since.Equal(again) {
			t.Fatalf("due at %s, then at %s", since, again)
		}
		if age := since.Sub(v.listing.Instances[0].CreatedAt); age < 90*time.Hour || age > 100*time.Hour {
			t.Errorf("an instance is due at the age of %s", age)
		}
		seen[since.Truncate(time.Hour)] = true
	}
	if len(seen) < 9 {
		t.Errorf("100 instances are due within %d different hours", len(seen))
	}
	v := viewOf(aPair("a", maxAge(100*time.Hour)))
	next := viewOf(aPair("a", maxAge(100*time.Hour), func(p *pair) {
		p.instance.Incarnation, p.proxy.Status.Instances[0].Incarnation = 4, 4
	}))
	if v.expiresAt(&v.proxies[0], v.instances()).Equal(next.expiresAt(&next.proxies[0], next.instances())) {
		t.Error("the next incarnation is due after the same age")
	}
}

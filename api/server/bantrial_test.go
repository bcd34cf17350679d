package server_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// crawlWorld has pools with replacement.bans. It plays the gateway and the proxies' workflows.
type crawlWorld struct {
	*world
	members []string
	// replaced lists the proxies in the order of their replacements.
	replaced []string
}

// newCrawlWorld returns a world with the given members. The first letter of a name is its pool.
func newCrawlWorld(t *testing.T, edit func(*crawl.Proxy), members ...string) *crawlWorld {
	var objects []client.Object
	for _, name := range members {
		pool := name[:1]
		if name[1:] == "1" {
			objects = append(objects, &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: pool, UID: types.UID(pool)}})
		}
		objects = append(objects, proxy(name, func(p *crawl.Proxy) {
			p.Spec.Attributes = map[string]string{"pool": pool}
			p.Spec.Replacement = &crawl.Replacement{Bans: &crawl.BanLimit{Count: 1}}
			p.Status.Instances = []crawl.InstanceRecord{{Incarnation: 1}}
			p.Status.Condition(crawl.ConditionReady).LastTransitionTime = metav1.NewTime(start)
			if edit != nil {
				edit(p)
			}
		}))
	}
	return &crawlWorld{world: newWorld(t, objects...), members: members}
}

// crawl sends a request to shop.example every 10 s for d, through each member in turn.
func (w *crawlWorld) crawl(d time.Duration, answer func(member string) string) {
	w.t.Helper()
	for end := w.clock.Now().Add(d); w.clock.Now().Before(end); {
		name := w.members[int(w.clock.Since(start)/(10*time.Second))%len(w.members)]
		w.gatewayReports("shop.example", answer(name), name)
		w.check()
	}
}

// check runs the API's loop once, and gives a new instance to each proxy that requests one.
func (w *crawlWorld) check() {
	w.t.Helper()
	var pools crawl.ProxyPoolList
	informer := &events{cluster: w.cluster}
	if err := w.handler.WatchPools(w.t.Context(), informer); err != nil {
		w.t.Fatal(err)
	}
	if err := w.cluster.List(w.t.Context(), &pools); err != nil {
		w.t.Fatal(err)
	}
	for i := range pools.Items {
		informer.handler.OnAdd(&pools.Items[i], false)
	}
	once, cancel := context.WithCancel(w.t.Context())
	cancel()
	w.handler.ReplaceRefusedPools(once)
	for _, name := range w.members {
		if !w.stored(name).ReplacePending() {
			continue
		}
		w.replaced = append(w.replaced, name)
		w.edit(name, func(p *crawl.Proxy) {
			p.Status.ObservedReplace = p.ReplaceAsked()
			p.Status.Instances[0].Incarnation++
			p.Status.Condition(crawl.ConditionReady).LastTransitionTime = metav1.NewTime(w.clock.Now())
		})
	}
}

func (w *crawlWorld) expect(when, want string) {
	w.t.Helper()
	if got := strings.Join(w.replaced, " "); got != want {
		w.t.Fatalf("%s: replaced %q, want %q", when, got, want)
	}
}

// onlyNewAddresses answers as a site that has banned the current address of every member.
func (w *crawlWorld) onlyNewAddresses() func(string) string {
	before := len(w.replaced)
	return func(member string) string {
		if slices.Contains(w.replaced[before:], member) {
			return served
		}
		return forbidden
	}
}

func always(outcome string) func(string) string { return func(string) string { return outcome } }

func TestARefusedPoolIsReplacedOnceItsTrialIsServed(t *testing.T) {
	w := newCrawlWorld(t, nil, "a1", "a2", "a3")
	w.crawl(30*time.Second, always(served))
	site := w.onlyNewAddresses()
	w.crawl(90*time.Second, site)
	w.expect("within 90 s", "")
	w.crawl(10*time.Second, site)
	w.expect("after 90 s", "a1")

	const want = "bans/1/127.64.2.49 refused by shop.example like the rest of its pool; this replacement is the trial of 2026-03-01 12:02:10 UTC"
	if got := w.stored("a1").ReplaceAsked(); got != want {
		t.Errorf("replace annotation = %q, want %q", got, want)
	}
	w.build() // the API restarts
	w.crawl(20*time.Second, site)
	w.expect("before the trial is served", "a1")
	w.crawl(2*time.Minute, site)
	w.expect("after the trial was served", "a1 a2 a3")

	w.crawl(3*time.Minute, w.onlyNewAddresses())
	w.expect("after the site banned the new addresses too", "a1 a2 a3 a1 a2 a3")
}

func TestASiteThatRefusesEveryoneCausesOneTrialAnHour(t *testing.T) {
	w := newCrawlWorld(t, nil, "a1", "a2", "b1", "b2")
	w.crawl(40*time.Second, always(served))
	w.crawl(30*time.Minute, always(forbidden))
	w.expect("after 30 minutes", "a1")
	w.build() // the API restarts
	w.crawl(30*time.Minute, always(forbidden))
	w.expect("after an hour", "a1")
	w.crawl(time.Hour, always(forbidden))
	w.expect("after two hours", "a1 a2")
}

func TestASiteThatPausesForEveryoneCausesOneTrialAnHour(t *testing.T) {
	w := newCrawlWorld(t, nil, "a1", "a2", "a3")
	for range 10 {
		// The site serves too briefly for every member to get a request.
		w.crawl(20*time.Second, always(served))
		w.crawl(160*time.Second, always(forbidden))
	}
	w.expect("after 30 minutes", "a1")
}

func TestAPoolIsNotReplacedWithoutEvidence(t *testing.T) {
	but := func(member, outcome string) func(string) string {
		return func(name string) string {
			if name == member {
				return outcome
			}
			return forbidden
		}
	}
	for name, test := range map[string]struct {
		edit   func(*crawl.Proxy)
		before string
		then   func(string) string
	}{
		"the site never worked":   {before: forbidden, then: always(forbidden)},
		"the site is down":        {before: served, then: always(unanswered)},
		"a member is served":      {before: served, then: but("a2", served)},
		"a member is not refused": {before: served, then: but("a2", unanswered)},
		"no replacement.bans":     {before: served, then: always(forbidden), edit: func(p *crawl.Proxy) { p.Spec.Replacement = nil }},
		"External":                {before: served, then: always(forbidden), edit: func(p *crawl.Proxy) { p.Spec.Mode = crawl.ModeExternal }},
		"paused": {before: served, then: always(forbidden), edit: func(p *crawl.Proxy) {
			p.Annotations = map[string]string{crawl.AnnotationPaused: "true"}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCrawlWorld(t, test.edit, "a1", "a2", "a3")
			w.crawl(30*time.Second, always(test.before))
			w.crawl(3*time.Minute, test.then)
			w.expect("after 3 minutes", "")
		})
	}
}

func TestABlockThatIsShorterThanABanReplacesNothing(t *testing.T) {
	w := newCrawlWorld(t, nil, "a1", "a2", "a3")
	w.crawl(30*time.Second, always(served))
	w.crawl(90*time.Second, always(forbidden))
	w.expect("after refusals that span 80 s", "")

	// The block may be over, but clients give up while the gateway waits to test that.
	for range 2 {
		w.gatewayReports("shop.example", `"status":499,"reason":"client_gone"`)
		w.check()
	}

	w.expect("after clients gave up", "")
}

func TestATrialStartsOnlyWhileTheSiteIsCrawled(t *testing.T) {
	w := newCrawlWorld(t, nil, "a1", "a2", "a3")
	w.crawl(30*time.Second, always(served))
	w.crawl(30*time.Second, always(forbidden))
	w.advance(2 * time.Minute)
	w.check()
	w.expect("after the crawl ended", "")
	w.gatewayReports("shop.example", allCooling)
	w.check()
	w.expect("after the gateway refused a request because of the bans", "a1")
}

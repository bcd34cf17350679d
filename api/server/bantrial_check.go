package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/trafficapi"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/replace"
	"example.com/fairlead/internal/proxies/traffic"
	"example.com/fairlead/temporal/wire"
)

const (
	annotationTrial = "crawl.example.com/ban-trial"
	// maxSiteName keeps the replace annotation within crawl.MaxReplaceValue.
	maxSiteName = 80
)

// checkBanTrials starts the trials that are due, and requests the replacements that follow from them. Each write requires the
// cached object to be current, so a stale cache repeats nothing.
func checkBanTrials(ctx context.Context, c replace.Client, fleet trafficapi.Pools, store *traffic.Store, now time.Time) (err error) {
	pools, tested := observe(fleet, store), map[string]bool{}
	for _, p := range pools {
		if p.trial.Served.IsZero() && now.Sub(p.trial.Started) < trialEvery {
			tested[p.trial.Site] = true
		}
	}
	for _, p := range pools {
		if failed := p.advance(ctx, c, tested, now); !apierrors.IsConflict(failed) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// observe returns the pools in the order of their latest trials, so that those refused by one site take turns.
func observe(fleet trafficapi.Pools, store *traffic.Store) (pools []*pool) {
	byKey, sites := map[string]*pool{}, store.SiteServices()
	for _, object := range fleet.Pools(nil) {
		p := &pool{object: object, services: map[string]map[string]traffic.Service{}, sites: sites[object.Namespace]}
		_ = json.Unmarshal([]byte(object.Annotations[annotationTrial]), &p.trial) // without a valid one, there was no trial
		byKey[object.Namespace+"/"+object.Name] = p
		pools = append(pools, p)
	}
	for _, m := range fleet.All() {
		if limit, _ := m.BanLimit(); limit == 0 || m.Spec.Mode == crawl.ModeExternal || m.Paused() || unreadable.Is(m) {
			continue
		}
		switch p := byKey[fleet.PoolKey(m.Namespace+"/"+m.Name)]; {
		case p == nil:
		case m.ReplacePending():
			p.replacing = true
		case replaceable(m):
			p.members = append(p.members, m)
		}
	}
	for key, s := range store.ProxyServices() {
		if p := byKey[fleet.PoolKey(key.Proxy)]; p != nil && len(p.members) > 0 {
			if p.services[key.Host] == nil {
				p.services[key.Host] = map[string]traffic.Service{}
			}
			p.services[key.Host][strings.TrimPrefix(key.Proxy, p.object.Namespace+"/")] = s
		}
	}
	for _, p := range pools {
		slices.SortFunc(p.members, func(a, b *crawl.Proxy) int {
			return cmp.Or(readySince(a).Compare(readySince(b)), cmp.Compare(a.Name, b.Name))
		})
	}
	slices.SortFunc(pools, func(a, b *pool) int {
		return cmp.Or(a.trial.Started.Compare(b.trial.Started), cmp.Compare(a.object.UID, b.object.UID))
	})
	return pools
}

// replaceable reports whether m is in service, and a new instance could give it another address.
func replaceable(m *crawl.Proxy) bool {
	provisioned := m.Status.Condition(crawl.ConditionProvisioned)
	return m.Status.IsTrue(crawl.ConditionReady) && m.Status.Current() != nil && m.DeletionTimestamp.IsZero() && !m.Retired() &&
		!m.Spec.Rotating && (provisioned == nil || provisioned.Reason != wire.ReasonSameAddress)
}

// advance stores the trial before it requests any replacement, so that a failure in between cannot cause a second trial.
func (p *pool) advance(ctx context.Context, c replace.Client, tested map[string]bool, now time.Time) error {
	stored := p.trial
	if p.trial.Served.IsZero() {
		p.trial.Served = p.trialServed()
	}
	if next, due := p.nextTrial(tested, now); due {
		p.trial = next
		tested[next.Site] = true
	}
	if p.trial != stored {
		if err := p.storeTrial(ctx, c); err != nil {
			return fmt.Errorf("record the trial on ProxyPool %s: %w", client.ObjectKeyFromObject(p.object), err)
		}
	}
	var err error
	for _, m := range p.condemned(now) {
		if failed := replace.Write(ctx, c, m.DeepCopy(), p.request(m)); failed != nil && !apierrors.IsConflict(failed) {
			err = errors.Join(err, fmt.Errorf("request replacement of Proxy %s: %w", client.ObjectKeyFromObject(m), failed))
		}
	}
	return err
}

func (p *pool) storeTrial(ctx context.Context, c replace.Client) error {
	value, err := json.Marshal(p.trial)
	if err != nil {
		return err
	}
	changed := p.object.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, annotationTrial, string(value))
	return c.Patch(ctx, changed, client.MergeFromWithOptions(p.object, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
}

// request returns the value of m's replace annotation. It has the form in which the proxy's workflow records a ban, so
// that the workflow releases a static address, and tries again if the provider assigns the same one.
func (p *pool) request(m *crawl.Proxy) string {
	role := "a new address was served in"
	if m.Name == p.trial.Proxy {
		role = "this replacement is"
	}
	return fmt.Sprintf("%s1/%s refused by %s like the rest of its pool; %s the trial of %s UTC", wire.BansPrefix,
		cmp.Or(m.Status.ExitIP, m.Status.ProviderExitIP, m.Status.IP), text.Head(p.trial.Site, maxSiteName, "..."), role, p.trial.Started.Format(time.DateTime))
}

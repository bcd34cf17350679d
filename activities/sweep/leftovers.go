package sweep

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/proxy"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// reclaim deletes resources, such as static addresses, that have neither an instance nor a Proxy.
func (p *Provider) reclaim(ctx context.Context, v view) error {
	reclaimer, ok := provider.As[provider.Reclaimer](p.Provider)
	if !ok || p.Orphans.Mode == Off {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
	defer cancel()
	leaked, err := p.leaked(ctx, reclaimer, v)
	if err != nil || len(leaked) == 0 {
		return err
	}
	if reason, err := p.retentionReason(ctx); reason != "" || err != nil {
		p.Log.Warn("found leaked resources; not deleting them", "reason", reason, "provider", p.Name, "count", len(leaked), "first", leaked[0].Name, "place", leaked[0].Place)
		return err
	}
	var problems []error
	for _, l := range leaked[:min(len(leaked), p.Orphans.KillBudget)] {
		p.Log.Warn("deleting a resource whose instance and Proxy are gone", "provider", p.Name, "name", l.Name, "place", l.Place)
		outcome := "deleted"
		if err := reclaimer.Reclaim(ctx, l.ID); err != nil {
			outcome, problems = "failed", append(problems, fmt.Errorf("delete leaked resource %s: %w", l.Name, err))
		}
		p.Metrics.countOrphan(p.Name, outcome)
	}
	return errors.Join(problems...)
}

func (p *Provider) leaked(ctx context.Context, reclaimer provider.Reclaimer, v view) ([]provider.Leftover, error) {
	all, err := proxy.CallBounded(ctx, deleteTimeout, reclaimer.Leftovers)
	if err != nil {
		return nil, fmt.Errorf("list leaked resources: %w", err)
	}
	all = slices.DeleteFunc(all, func(l provider.Leftover) bool {
		return !p.Orphans.oldEnough(provider.Instance{CreatedAt: l.CreatedAt}, v.now)
	})
	all = unclaimed(all, v.proxies)
	// v.proxies comes from the cache, which holds only the watched namespaces. A leftover does not record its
	// namespace, so it may belong to a Proxy of another Fairlead installation in this cluster. Check the remaining
	// leftovers against a live list of all namespaces.
	for options := (&client.ListOptions{Limit: pageSize}); len(all) > 0; {
		var page crawl.ProxyList
		if err := p.Live.List(ctx, &page, options); err != nil {
			return nil, fmt.Errorf("list all Proxies: %w", err)
		}
		if all, options.Continue = unclaimed(all, page.Items), page.Continue; page.Continue == "" {
			break
		}
	}
	return all, nil
}

// unclaimed returns the leftovers that belong to none of the given Proxies. A leftover belongs to a Proxy if it
// has the name of one of that Proxy's instances.
func unclaimed(all []provider.Leftover, proxies []crawl.Proxy) []provider.Leftover {
	for i := 0; i < len(proxies) && len(all) > 0; i++ {
		name, records := provider.InstanceName(proxies[i].InstanceUID()), proxies[i].Status.Instances
		all = slices.DeleteFunc(all, func(l provider.Leftover) bool {
			return l.Name == name || slices.ContainsFunc(records, func(r crawl.InstanceRecord) bool { return r.Name == l.Name })
		})
	}
	return all
}

package sweep

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/proxy"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/internal/proxies/replace"
	"example.com/fairlead/temporal/wire"
)

// replaceInterrupted requests the replacement of the instances that the backend is about to reclaim, so that they
// are drained while they still run. It overwrites a pending request, which may be waiting for maxUnavailable.
func (p *Provider) replaceInterrupted(ctx context.Context, v view) error {
	backend, ok := provider.As[provider.Interruptible](p.Provider)
	if !ok || len(v.listing.Instances) == 0 {
		return nil
	}

	notices, err := proxy.CallBounded(ctx, checkTimeout, backend.Interruptions)
	if err != nil {
		return fmt.Errorf("list interruption notices: %w", err)
	}
	var problems []error
	for _, proxy := range v.managed() {
		reason, interrupted := notices[proxy.Status.ProviderID]
		request := wire.InterruptedPrefix + proxy.Status.ProviderID + " "
		inService := steady(proxy, wire.ReasonCreated, wire.ReasonSameAddress, wire.ReasonReplacementPending)
		if !interrupted || !inService || strings.HasPrefix(proxy.Annotations[crawl.AnnotationReplace], request) {
			continue
		}
		p.Log.Info("requesting replacement of an instance that has an interruption notice", "provider", p.Name, "proxy", ref.Of(proxy).String())

		_, err := replace.Request(ctx, p.Live, client.ObjectKeyFromObject(proxy), string(proxy.UID), request+reason, "provider "+p.Name)
		if !errors.Is(err, replace.ErrGone) && !errors.Is(err, replace.ErrDeleting) {
			problems = append(problems, err)
		}
	}
	return errors.Join(problems...)
}

package pool

import (
	"context"
	"fmt"
	"strings"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools"
)

// link says where a list is downloaded from.
type link struct {
	url string
	// approved is true if an operator has imported the link for this pool.
	approved bool
	// secretVersion is the resourceVersion of the Secret that holds url, if any.
	secretVersion string
	// rules are those by which the download is parsed.
	rules pools.Rules
}

// linkOf returns the link of a pool that downloads its list. If it cannot be read, failed has the error.
func (a *Activities) linkOf(ctx context.Context, pool *crawl.ProxyPool) (l link, failed source) {
	ref := pool.Spec.List.SecretRef
	if ref == nil {
		return link{url: pool.Spec.List.URL, rules: pools.RulesOf(pool, nil)}, source{}
	}

	secret, failed := a.readSecret(ctx, pool)
	if failed.err != nil {
		return l, failed
	}

	l = link{url: strings.TrimSpace(string(secret.Data[ref.Key])), secretVersion: secret.ResourceVersion, rules: pools.RulesOf(pool, &secret)}
	if l.url == "" {
		return l, source{err: fmt.Errorf("the Secret %s has no key %q", ref.Name, ref.Key), secretVersion: l.secretVersion}
	}

	l.approved = pools.IsLinkApproved(a.LinkKeyFile, pool.Namespace, pool.Name, l.url, secret.Annotations[pools.AnnotationLinkApproval])

	return l, source{}
}

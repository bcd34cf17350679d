package poolapi

import (
	"cmp"
	"net/http"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/pools"
)

// importLink stores a download link. It leaves the download to the pool, because vendors limit how often a list is fetched.
func (s Routes) importLink(r *http.Request, i *pools.Import, pool *crawl.ProxyPool, body apiclient.PoolImport) (result apiclient.PoolImportResult, err error) {
	if body.Add {
		return result, pools.ErrAddToLink
	}

	host, err := i.ReadLink(body.Link, s.LinkKeyFile)
	if err := cmp.Or(err, assignDuration(&i.Refresh, &body.RefreshInterval)); err != nil {
		return result, err
	}

	warnings := []string{access.SharedPoolName(i.Namespace, i.Name, s.Fleet.Pools(nil)), pools.OwnerWarning(pool)}
	if s.LinkKeyFile == "" {
		warnings = append(warnings, "the worker's --pool-list-hosts must allow "+host+" (with the chart, in worker.extraArgs)")
	}

	result = apiclient.PoolImportResult{Entries: []apiclient.PoolEntry{}, Warning: joinWarnings(warnings)}

	// The download replaces the stored list, whatever it has.
	if !pool.DownloadsList() {
		result.Removed = int(pool.Status.DesiredReplicas)
	}

	err = s.storeImport(r, i, body.DryRun, "a link to "+host, &result)

	// No field of the pool shows that its link has changed.
	if err == nil && !body.DryRun && !result.Created {
		s.recordEdit(r, pool, "imported a link to "+host)
	}

	return result, err
}

package poolapi

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

const previewedProxies = 100

func (s Routes) importPool(r *http.Request) (result apiclient.PoolImportResult, err error) {
	var body apiclient.PoolImport
	if err := httpapi.Decode(r, &body); err != nil {
		return result, err
	}

	if sources := slices.DeleteFunc([]int{len(body.List), len(body.File), len(body.Link)}, func(n int) bool { return n == 0 }); len(sources) != 1 {
		return result, httpapi.BadRequest("invalid_body", "set exactly one of list and file, or a link")
	}

	if body.RefreshInterval != "" && body.Link == "" {
		return result, &httpapi.Error{Status: http.StatusBadRequest, Code: "invalid_body", Message: "a refresh interval applies only to a link", Field: "refreshInterval"}
	}
	i := pools.Import{
		Namespace: httpapi.PathParam(r, "namespace"), Name: httpapi.PathParam(r, "name"), Scheme: body.Scheme, Format: body.Format,
		ProbeURL: body.ProbeURL, Attributes: body.Attributes, MaxLeases: body.MaxLeases, Rotating: body.Rotating, Login: body.Login,
		RotatingRemedy: "import it as a rotating pool", Who: httpapi.CallerOf(r).Name,
	}
	// An existing pool keeps its scheme if the request names none. Parse the list with that scheme, so that the
	// preview matches the result.
	pool := &crawl.ProxyPool{}
	if s.Client.Get(r.Context(), keyOf(r), pool) == nil && pool.Spec.List != nil {
		i.Scheme = cmp.Or(i.Scheme, string(pool.Spec.List.Scheme))
	}

	if body.Link != "" {
		return s.importLink(r, &i, pool, body)
	}

	list, err := i.Read(append(body.File, body.List...))
	if err != nil {
		return result, httpapi.NewError(http.StatusUnprocessableEntity, "invalid_list", err.Error())
	}

	if body.Add {
		given := *list
		if list, err = i.Join(r.Context(), s.Client); err != nil {
			return result, err
		}

		// The problems of the given list are still reported.
		given.Entries = list.Entries
		list = &given
	}

	result = s.previewImport(&i, pool, list)
	err = s.storeImport(r, &i, body.DryRun, fmt.Sprintf("a list of %d entries", result.Proxies), &result)

	return result, err
}

// storeImport stores and records an import, and completes its result. source describes it, without a secret.
func (s Routes) storeImport(r *http.Request, i *pools.Import, dryRun bool, source string, result *apiclient.PoolImportResult) error {
	stored, err := i.Store(r.Context(), s.Client, dryRun)
	result.Created = stored.Created
	result.MarkedRotating = stored.MarkedRotating

	if err != nil || dryRun {
		return err
	}

	s.Log.InfoContext(r.Context(), "imported a list", "pool", i.Namespace+"/"+i.Name, "source", source, "client", httpapi.CallerOf(r).Name)

	if stored.Created {
		s.recordEdit(r, stored.Pool, "created from "+source)
	}

	return nil
}

func (s Routes) previewImport(i *pools.Import, pool *crawl.ProxyPool, list *proxylist.List) apiclient.PoolImportResult {
	var members []metav1.ObjectMeta
	for _, p := range s.members(client.ObjectKey{Namespace: i.Namespace, Name: i.Name}) {
		members = append(members, p.ObjectMeta)
	}
	change := i.Compare(pool, list, members)

	warnings := []string{list.Warning(), i.JoinWarning(), access.SharedPoolName(i.Namespace, i.Name, s.Fleet.Pools(nil)), pools.OwnerWarning(pool)}
	if pool.DownloadsList() {
		warnings = append(warnings, pools.WarningEndsDownloads)
	}

	result := apiclient.PoolImportResult{
		Proxies: len(list.Entries), Duplicates: list.Duplicates, InvalidLines: list.Invalid, Errors: list.Errors,
		Added: change.Added, Removed: change.Removed, Excluded: change.Excluded,
		Warning: joinWarnings(warnings),
	}
	for _, e := range list.Entries[:min(len(list.Entries), previewedProxies)] {
		result.Entries = append(result.Entries, apiclient.PoolEntry{Scheme: e.Scheme, Host: e.Host, Port: e.Port, HasLogin: e.Username != "" || i.SharesLogin(pool), Attributes: e.Attributes})
	}

	return result
}

func joinWarnings(warnings []string) string {
	return strings.Join(slices.DeleteFunc(warnings, func(w string) bool { return w == "" }), "; ")
}

package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/go-chi/chi/v5"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/poolimport"
	"example.com/fairlead/internal/pkg/proxylist"
	"example.com/fairlead/internal/pkg/team"
	"example.com/fairlead/internal/pkg/timeline"
)

// +kubebuilder:rbac:groups=crawl.example.com,resources=proxypools,verbs=get;list;create;patch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;create;update

const (
	// maxReplicas is the limit in the ProxyPool CRD.
	maxReplicas      = 20_000
	previewedProxies = 100
)

// Pools holds the dependencies of the pool routes.
type Pools struct {
	// Client reads and writes ProxyPools and the Secrets that hold their imported proxy lists. It has no cache.
	Client client.Client
	// Namespaces limits the pools that are served. Empty means all.
	Namespaces []string
	// ImportNamespace is the namespace that the console proposes for a new pool.
	ImportNamespace string
}

type poolList struct {
	Pools           []apiclient.Pool `json:"pools"`
	ImportNamespace string           `json:"importNamespace"`
}

func (s *server) poolRoutes(r chi.Router) {
	r.Get("/v1/pools", servePool(s, s.listPools))
	r.Put("/v1/pools/{namespace}/{name}/scale", servePool(s, s.scalePool))
	r.Put("/v1/pools/{namespace}/{name}/list", servePool(s, s.importPool))
}

// servePool adapts h to an HTTP handler. It first checks the caller's scope and the namespace and name in the
// path. Pool requests are not forwarded to the leader, because any replica can serve them.
func servePool[T any](s *server, h func(*http.Request) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), kubeWriteTimeout)
		defer cancel()
		var result T
		err := s.checkPoolRequest(r)
		if err == nil {
			result, err = h(r.WithContext(ctx))
		}
		if err != nil {
			s.fail(w, r, poolError(err))
			return
		}
		respond(w, r, http.StatusOK, result)
	}
}

func (s *server) checkPoolRequest(r *http.Request) error {
	writes := r.Method == http.MethodPut
	err := readerOnly(r, "view pools")
	if writes {
		err = operatorOnly(r, "change pools")
	}
	switch namespace := pathParam(r, "namespace"); {
	case err != nil:
		return err
	case s.Pools == nil:
		return &httpError{http.StatusNotFound, "no_pools", "pools are disabled on this API server; see --only"}
	case !writes:
		return noParameters(r.URL.Query(), "GET /v1/pools")
	case len(validation.IsDNS1123Label(namespace)) > 0:
		return badRequest("invalid_pool", "invalid namespace %q: use lower-case letters, digits and hyphens", namespace)
	case len(s.Pools.Namespaces) > 0 && !slices.Contains(s.Pools.Namespaces, namespace):
		return badRequest("invalid_pool", "namespace %s is not watched; use one of %q", namespace, s.Pools.Namespaces)
	}
	if err := poolimport.CheckName(pathParam(r, "name")); err != nil {
		return badRequest("invalid_pool", "%v", err)
	}
	return nil
}

// poolError converts the Kubernetes errors that the caller can fix to 4xx responses.
func poolError(err error) error {
	_, refused := errors.AsType[poolimport.RefusedError](err)
	switch {
	case refused, apierrors.IsInvalid(err), apierrors.IsNotFound(err), meta.IsNoMatchError(err):
		return &httpError{http.StatusUnprocessableEntity, "invalid_pool", err.Error()}
	case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err):
		return &httpError{http.StatusConflict, "conflict", "the pool or its list changed at the same time; retry"}
	case apierrors.IsForbidden(err):
		return &httpError{http.StatusUnprocessableEntity, "not_permitted", err.Error() + "; choose a namespace that the API may write to, or use your own kubeconfig"}
	}
	return err
}

func (s *server) listPools(r *http.Request) (poolList, error) {
	result := poolList{Pools: []apiclient.Pool{}, ImportNamespace: s.Pools.ImportNamespace}
	namespaces := s.Pools.Namespaces
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	var visible []*crawl.ProxyPool
	for _, namespace := range namespaces {
		var list crawl.ProxyPoolList
		if err := s.Pools.Client.List(r.Context(), &list, client.InNamespace(namespace)); err != nil && !meta.IsNoMatchError(err) {
			return result, err
		}
		for i := range list.Items {
			if callerOf(r).namespaces(ScopeRead).Has(list.Items[i].Namespace) {
				visible = append(visible, &list.Items[i])
			}
		}
	}
	for _, p := range visible {
		view := poolViewOf(p)
		view.Warning = team.SharedPoolName(p.Namespace, p.Name, visible)
		result.Pools = append(result.Pools, view)
	}
	if !callerOf(r).namespaces(ScopeRead).Has(result.ImportNamespace) {
		result.ImportNamespace = ""
	}
	slices.SortFunc(result.Pools, func(a, b apiclient.Pool) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return result, nil
}

func poolViewOf(p *crawl.ProxyPool) apiclient.Pool {
	v := apiclient.Pool{
		Namespace: p.Namespace, Name: p.Name, Provider: p.Spec.Template.Spec.Provider, Autoscaled: p.Spec.Autoscale != nil,
		Desired: p.Size(), Ready: p.Status.ReadyReplicas, Updated: p.Status.UpdatedReplicas, Draining: p.Status.DrainingReplicas,
	}
	if c := meta.FindStatusCondition(p.Status.Conditions, crawl.ConditionReady); c != nil {
		v.Reason, v.Message = c.Reason, c.Message
	}
	if p.Spec.List == nil {
		return v
	}
	v.Desired, v.List = p.Status.DesiredReplicas, &apiclient.PoolList{Secret: p.ListSecretName()}
	if u, err := url.Parse(p.Spec.List.URL); err == nil {
		v.List.Host = u.Host // the rest may hold an API key
	}
	if l := p.Status.List; l != nil {
		v.List.InvalidLines, v.List.ReadAt = l.InvalidLines, cmp.Or(l.ReadAt, &metav1.Time{}).UTC()
	}
	if c := meta.FindStatusCondition(p.Status.Conditions, crawl.ConditionListLoaded); c != nil && c.Status == metav1.ConditionFalse {
		v.List.Problem = c.Message
	}
	return v
}

func (s *server) scalePool(r *http.Request) (view apiclient.Pool, err error) {
	var body struct {
		Replicas *int32 `json:"replicas"`
	}
	if err := decode(r, &body); err != nil {
		return view, err
	}
	if body.Replicas == nil || *body.Replicas < 0 || *body.Replicas > maxReplicas {
		return view, badRequest("invalid_body", "replicas must be between 0 and %d", maxReplicas)
	}
	pool, key := &crawl.ProxyPool{}, client.ObjectKey{Namespace: pathParam(r, "namespace"), Name: pathParam(r, "name")}
	switch err := s.Pools.Client.Get(r.Context(), key, pool); {
	case apierrors.IsNotFound(err):
		return view, &httpError{http.StatusNotFound, "unknown_pool", "pool " + key.String() + " not found; see GET /v1/pools"}
	case err != nil:
		return view, err
	case pool.Spec.List != nil:
		return view, &httpError{http.StatusConflict, "not_scalable", "pool " + key.String() + " has a member for each entry of its list; change the list instead"}
	case pool.Spec.Autoscale != nil:
		return view, &httpError{http.StatusConflict, "not_scalable", "pool " + key.String() + " is autoscaled; change spec.autoscale.min or max instead"}
	}
	if err := scaleAs(r.Context(), s.Pools.Client, pool, *body.Replicas, callerOf(r).name); err != nil {
		return view, err
	}
	s.Log.InfoContext(r.Context(), "scaled a pool", "pool", key.String(), "from", pool.Size(), "to", *body.Replicas, "client", callerOf(r).name)
	pool.Spec.Replicas = body.Replicas
	return poolViewOf(pool), nil
}

// scaleAs sets the pool's replicas. It first tries to patch the pool itself, so that it can also record the
// caller's name in an annotation for the activity timeline. The Helm chart's RBAC rules allow that patch only in
// the namespaces where the API may import proxy lists. In other namespaces, scaleAs falls back to the scale
// subresource, which cannot record the caller.
func scaleAs(ctx context.Context, c client.Client, pool *crawl.ProxyPool, size int32, who string) error {
	by, _ := json.Marshal(timeline.ScaledBy(pool, size, who)) // cannot fail for a string
	patch := fmt.Appendf(nil, `{"metadata":{"uid":%q,"annotations":{%q:%s}},"spec":{"replicas":%d}}`, pool.UID, timeline.AnnotationScaledBy, by, size)
	target := pool.DeepCopy()
	if err := c.Patch(ctx, target, client.RawPatch(types.MergePatchType, patch)); !apierrors.IsForbidden(err) {
		return err
	}
	target.ResourceVersion = "" // update unconditionally, so that a concurrent status write causes no conflict
	return scale(ctx, c, target, size)
}

func (s *server) importPool(r *http.Request) (result apiclient.PoolImportResult, err error) {
	var body apiclient.PoolImport
	if err := decode(r, &body); err != nil {
		return result, err
	}
	if (body.List == "") == (len(body.File) == 0) {
		return result, badRequest("invalid_body", "set exactly one of list and file")
	}
	i := poolimport.Import{
		Namespace: pathParam(r, "namespace"), Name: pathParam(r, "name"), Scheme: body.Scheme, Format: body.Format,
		ProbeURL: body.ProbeURL, Attributes: body.Attributes, MaxLeases: body.MaxLeases, Rotating: body.Rotating,
		RotatingRemedy: "import it as a rotating pool", Who: callerOf(r).name,
	}
	// An existing pool keeps its scheme if the request names none. Parse the list with that scheme, so that the
	// preview matches the result.
	var pool crawl.ProxyPool
	if s.Pools.Client.Get(r.Context(), client.ObjectKey{Namespace: i.Namespace, Name: i.Name}, &pool) == nil && pool.Spec.List != nil {
		i.Scheme = cmp.Or(i.Scheme, string(pool.Spec.List.Scheme))
	}
	list, err := i.Read(append(body.File, body.List...))
	if err != nil {
		return result, &httpError{http.StatusUnprocessableEntity, "invalid_list", err.Error()}
	}
	result = s.previewImport(&i, list)
	stored, err := i.Store(r.Context(), s.Pools.Client, body.DryRun)
	if result.Created = stored.Created; err == nil && !body.DryRun {
		s.Log.InfoContext(r.Context(), "imported a list", "pool", i.Namespace+"/"+i.Name, "proxies", result.Proxies, "client", callerOf(r).name)
	}
	return result, err
}

func (s *server) previewImport(i *poolimport.Import, list *proxylist.List) apiclient.PoolImportResult {
	result := apiclient.PoolImportResult{
		Proxies: len(list.Entries), Duplicates: list.Duplicates, InvalidLines: list.Invalid, Errors: list.Errors, Warning: list.Warning(),
	}
	if shared := team.SharedPoolName(i.Namespace, i.Name, s.fleet.pools.in(nil)); shared != "" {
		result.Warning = strings.TrimPrefix(result.Warning+"; "+shared, "; ")
	}
	type address struct {
		host string
		port int32
	}
	members := map[address]int{}
	for _, p := range s.fleet.all() {
		if e := p.Spec.Endpoint; e != nil && p.Namespace == i.Namespace && p.Labels[crawl.LabelPool] == i.Name && !p.Retired() {
			members[address{e.Host, e.Port}]++
			result.Removed++
		}
	}
	for _, e := range list.Entries {
		if members[address{e.Host, e.Port}]--; members[address{e.Host, e.Port}] >= 0 {
			result.Removed--
		} else {
			result.Added++
		}
		if len(result.Entries) < previewedProxies {
			result.Entries = append(result.Entries, apiclient.PoolEntry{Scheme: e.Scheme, Host: e.Host, Port: e.Port, HasLogin: e.Username != "", Attributes: e.Attributes})
		}
	}
	return result
}

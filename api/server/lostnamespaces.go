package server

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
)

// SetLostNamespaces names the watched namespaces that the cache cannot read. Their proxies retain their leases and
// cooldowns, but get no new lease, and their pools are not scaled.
func (a *API) SetLostNamespaces(namespaces []string) { a.server.fleet.setLost(namespaces) }

func (f *fleet) setLost(namespaces []string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.lost = namespaces

	for _, p := range f.byUID {
		if f.lastKnown[p.UID] != nil || slices.Contains(namespaces, p.Namespace) {
			f.store(cmp.Or(f.awaiting[p.UID], f.lastKnown[p.UID], p))
		}
	}
}

// lostNamespaces returns a slice that the caller owns.
func (f *fleet) lostNamespaces() []string {
	f.mu.RLock()
	defer f.mu.RUnlock()

	return slices.Clone(f.lost)
}

// withdrawnIfLost returns p, or a copy that is not Ready if its namespace is lost. The caller holds f.mu.
func (f *fleet) withdrawnIfLost(p *crawl.Proxy) *crawl.Proxy {
	if !slices.Contains(f.lost, p.Namespace) {
		delete(f.lastKnown, p.UID)

		return p
	}

	f.lastKnown[p.UID] = p

	withdrawn := *p
	withdrawn.Status.Phase = crawl.PhaseWaiting
	withdrawn.Status.Conditions = []metav1.Condition{{
		Type: crawl.ConditionReady, Status: metav1.ConditionUnknown, Reason: string(crawl.PhaseWaiting),
		Message: "namespace " + p.Namespace + " is gone or forbidden; see `fairlead status`",
	}}

	return &withdrawn
}

// warnIfIncomplete sets api.HeaderWarning on the lists that may lack the objects of a lost namespace.
func (s *server) warnIfIncomplete(w http.ResponseWriter, r *http.Request) {
	if !slices.Contains([]string{"/v1/pools", "/v1/proxies", "/v1/providers"}, r.URL.Path) {
		return
	}

	lost := slices.DeleteFunc(s.fleet.lostNamespaces(), func(namespace string) bool { return !httpapi.CallerOf(r).Visible().Has(namespace) })
	if len(lost) > 0 {
		w.Header().Set(api.HeaderWarning, "The proxies and pools of these namespaces are unknown: "+strings.Join(lost, ", ")+".")
	}
}

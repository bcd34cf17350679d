package pool

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/proxies/pools/proxylist"
	"example.com/fairlead/internal/proxies/providertype"
	"example.com/fairlead/temporal/wire"
)

const (
	// labelRevision holds a hash of what a member was built from: the template and, in a pool that imports a proxy
	// list, the member's entry in that list.
	labelRevision         = crawl.LabelPoolRevision
	secretSuffix          = "-login"
	defaultUnhealthyAfter = 10 * time.Minute
	// maxAttributes is the limit in the Proxy CRD.
	maxAttributes = 32
	// bulkAbove is the list length above which members get the label crawl.LabelBulk. The label lowers the
	// priority of their workflows, because starting them all at once would delay other work.
	bulkAbove = 32
)

// member is the desired state of one proxy. The secret field is nil unless the proxy has its own credentials.
type member struct {
	proxy  *crawl.Proxy
	secret *corev1.Secret
}

// listedMember pairs a list entry with the labelRevision value of the member that is built from it.
type listedMember struct {
	entry    *proxylist.Entry
	revision string
}

func managedMember(pool *crawl.ProxyPool) member {
	p := fromTemplate(pool)
	p.GenerateName, p.Spec.Mode = pool.Name+"-", crawl.ModeManaged
	p.Labels[labelRevision] = revision(pool.Spec.Template)
	p.Spec.Replacement = cmp.Or(p.Spec.Replacement, &crawl.Replacement{})
	p.Spec.Replacement.UnhealthyAfter = cmp.Or(p.Spec.Replacement.UnhealthyAfter, &metav1.Duration{Duration: defaultUnhealthyAfter})
	return member{proxy: p}
}

// sameInstance reports whether two specs differ only in fields that can be updated without replacing the
// instance.
func sameInstance(a, b crawl.ProxySpec) bool {
	for _, spec := range []*crawl.ProxySpec{&a, &b} {
		spec.Attributes, spec.MaxLeases, spec.Rotating, spec.HealthCheck, spec.Replacement = nil, 0, false, nil, nil
		spec.Port = spec.ListenPort()
	}
	return equality.Semantic.DeepEqual(a, b)
}

// listMembers returns one member for each list entry that the pool does not exclude, keyed by the member's name.
func listMembers(pool *crawl.ProxyPool, entries []proxylist.Entry) map[string]listedMember {
	members := make(map[string]listedMember, len(entries))
	for name, e := range pools.Members(pool, entries) {
		members[name] = listedMember{e, listMember(pool, name, *e, false).proxy.Labels[labelRevision]}
	}
	return members
}

func listMember(pool *crawl.ProxyPool, name string, e proxylist.Entry, bulk bool) member {
	p := fromTemplate(pool)
	p.Name, p.Spec.Mode = name, crawl.ModeExternal
	p.Spec.Endpoint = &crawl.Endpoint{Scheme: crawl.Scheme(e.Scheme), Host: e.Host, Port: e.Port}
	for _, key := range slices.Sorted(maps.Keys(e.Attributes)) {
		if key != crawl.AttributePool && len(p.Spec.Attributes) < maxAttributes {
			p.Spec.Attributes[key] = e.Attributes[key]
		}
	}
	m := member{proxy: p}
	if e.Username != "" {
		m.secret = &corev1.Secret{ObjectMeta: ownedBy(pool), Data: map[string][]byte{
			crawl.SecretKeyUsername: []byte(e.Username), crawl.SecretKeyPassword: []byte(e.Password),
		}}
		m.secret.Name, m.secret.Labels[crawl.LabelCloudInit] = name+secretSuffix, "true"
		p.Spec.AuthSecretRef = &crawl.LocalSecretRef{Name: m.secret.Name}
	}
	p.Labels[labelRevision] = revision(p.Spec)
	if bulk { // A bulk member has no finalizer, so its deletion does not wait for its workflow.
		p.Labels[crawl.LabelBulk] = "true"
	} else {
		p.Finalizers = []string{crawl.Finalizer}
	}
	return m
}

func fromTemplate(pool *crawl.ProxyPool) *crawl.Proxy {
	t := pool.Spec.Template.Spec.DeepCopy()
	spec := crawl.ProxySpec{
		Provider: t.Provider, Port: t.Port, AuthSecretRef: t.AuthSecretRef, Attributes: pool.MemberAttributes(), MaxLeases: t.MaxLeases,
		CloudInit: t.CloudInit, HealthCheck: t.HealthCheck, Replacement: t.Replacement, Rotating: t.Rotating,
	}
	for _, block := range providertype.Blocks {
		block.Copy(&spec, t)
	}
	return &crawl.Proxy{ObjectMeta: ownedBy(pool), Spec: spec}
}

func ownedBy(pool *crawl.ProxyPool) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace:       pool.Namespace,
		Labels:          map[string]string{crawl.LabelPool: pool.Name},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(pool, crawl.GroupVersion.WithKind("ProxyPool"))},
	}
}

// revision returns a hash that is valid in labels. Changing how it is computed would update every member.
func revision[T crawl.ProxyTemplate | crawl.ProxySpec | []proxylist.Entry](v T) string {
	data, _ := json.Marshal(v) // cannot fail for these types
	return pools.MemberHash(data)
}

func deleting(o metav1.Object) bool { return !o.GetDeletionTimestamp().IsZero() }

func leaving(p *crawl.Proxy) bool { return p.Retired() || deleting(p) }

func ready(p *crawl.Proxy) bool {
	return !leaving(p) && !unreadable.Is(p) && p.Status.IsTrue(crawl.ConditionReady)
}

func failing(p *crawl.Proxy) bool {
	return !leaving(p) && (p.Stalled() || inconclusive(p) || unreadable.Is(p) ||
		slices.Contains([]crawl.Phase{crawl.PhaseUnhealthy, crawl.PhaseFailed, crawl.PhaseWaiting}, p.Status.Phase))
}

// inconclusive reports whether the probes of a Managed member neither pass nor fail, as when the probe URL is
// down. The phase does not show this problem: the member stays in Provisioning, and no timeout replaces it.
func inconclusive(p *crawl.Proxy) bool {
	c := p.Status.Condition(crawl.ConditionHealthy)
	return p.Spec.Mode != crawl.ModeExternal && c != nil && c.Status == metav1.ConditionUnknown && c.Reason != wire.ReasonNotProbed
}

func retiredAt(p *crawl.Proxy) (time.Time, error) {
	return time.Parse(time.RFC3339, p.Annotations[crawl.AnnotationRetiredAt])
}

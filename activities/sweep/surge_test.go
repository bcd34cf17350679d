package sweep

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func aPool(surge *intstr.IntOrString) *crawl.ProxyPool {
	return &crawl.ProxyPool{
		ObjectMeta: metav1.ObjectMeta{Namespace: "crawlers", Name: "pool", UID: "uid-pool"},
		Spec:       crawl.ProxyPoolSpec{Replicas: new(int32(1)), MaxSurge: surge},
	}
}

func inPool(p *pair) {
	p.proxy.Labels = map[string]string{crawl.LabelPool: "pool"}
	p.proxy.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(aPool(nil), crawl.GroupVersion.WithKind("ProxyPool"))}
}

func oldMember(name string, changes ...change) pair {
	return aPair(name, append([]change{inPool, maxAge(time.Hour), aged(2 * time.Hour)}, changes...)...)
}

var (
	marked  = annotated(crawl.AnnotationExpired, "3")
	retired = annotated(crawl.AnnotationRetiredAt, now.Format(time.RFC3339))
)

func TestSuccessorOfAnExpiredMemberStartsFirst(t *testing.T) {
	one := new(intstr.FromInt32(1))
	static := editProxy(func(p *crawl.Proxy) { p.Spec.GCP = &crawl.GCPSettings{Address: "static"} })
	waiting := aPair("successor", inPool, phase(crawl.PhaseWaiting), reason(wire.ReasonQuota), noInstance)
	failing := func(revision string) pair {
		return aPair("successor", inPool, phase(crawl.PhaseUnhealthy), editProxy(func(p *crawl.Proxy) { p.Labels[crawl.LabelPoolRevision] = revision }))
	}
	starting := aPair("successor", inPool, phase(crawl.PhaseProvisioning), noInstance)

	for name, tt := range map[string]struct {
		surge   *intstr.IntOrString
		pairs   []pair
		reason  string
		inPlace bool
	}{
		"maxSurge is set":         {surge: one, pairs: []pair{oldMember("a")}},
		"as a percentage":         {surge: new(intstr.FromString("10%")), pairs: []pair{oldMember("a")}},
		"the successor starts":    {surge: one, pairs: []pair{oldMember("a", marked), starting}},
		"the successor fails":     {surge: one, pairs: []pair{oldMember("a", marked), failing("")}, reason: crawl.ReasonRolloutStalled},
		"a new template fails":    {surge: one, pairs: []pair{oldMember("a", marked), failing("new")}, reason: crawl.ReasonRolloutStalled, inPlace: true},
		"the pool cannot write":   {surge: one, pairs: []pair{oldMember("a", marked)}, reason: crawl.ReasonWriteFailed, inPlace: true},
		"maxSurge is not set":     {pairs: []pair{oldMember("a")}, inPlace: true},
		"maxSurge is 0":           {surge: new(intstr.FromInt32(0)), pairs: []pair{oldMember("a")}, inPlace: true},
		"maxSurge was removed":    {pairs: []pair{oldMember("a", marked)}, inPlace: true},
		"a static address":        {surge: one, pairs: []pair{oldMember("a", static)}, inPlace: true},
		"the successor is queued": {surge: one, pairs: []pair{oldMember("a", marked), waiting}, inPlace: true},
	} {
		t.Run(name, func(t *testing.T) {
			pool := aPool(tt.surge)
			pool.Status.Conditions = []metav1.Condition{{Type: crawl.ConditionReady, Reason: tt.reason}}

			p, _, _ := inMemory(t, tt.pairs...)
			if err := p.Live.Create(t.Context(), pool); err != nil {
				t.Fatal(err)
			}

			if r, err := p.Sweep(t.Context(), wire.SweepInput{}); err != nil || r.Problem != "" {
				t.Fatalf("sweep: %v, %s", err, r.Problem)
			}

			var got crawl.Proxy
			if err := p.Live.Get(t.Context(), client.ObjectKeyFromObject(tt.pairs[0].proxy), &got); err != nil {
				t.Fatal(err)
			}

			if got.ReplacePending() != tt.inPlace || got.Expired() == tt.inPlace {
				t.Errorf("annotations = %v, want a replacement in place: %t", got.Annotations, tt.inPlace)
			}
		})
	}
}

func TestExpiredMemberAndItsSuccessorUseTheBudgetOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		pairs []pair
		want  int
	}{
		"before the successor exists": {[]pair{oldMember("a", marked)}, 1},
		"while it starts":             {[]pair{oldMember("a", marked), aPair("b", inPool, phase(crawl.PhaseProvisioning))}, 1},
		"if it is unhealthy":          {[]pair{oldMember("a", marked), aPair("b", inPool, phase(crawl.PhaseUnhealthy))}, 1},
		"during the drain":            {[]pair{oldMember("a", marked, retired, phase(crawl.PhaseDraining)), aPair("b", inPool)}, 1},
		"a scale-down uses none":      {[]pair{oldMember("a", retired, phase(crawl.PhaseDraining))}, 2},
	} {
		for i := range 20 {
			tt.pairs = append(tt.pairs, aPair(fmt.Sprint("other-", i)))
		}

		if got := viewOf(tt.pairs...).replacementBudget(); got != tt.want {
			t.Errorf("%s: budget = %d, want %d", name, got, tt.want)
		}
	}
}

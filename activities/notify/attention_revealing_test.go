package notify_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func TestRevealingProxiesAreListedOncePerPool(t *testing.T) {
	proxy := func(name, pool, reason string) client.Object {
		healthy := metav1.Condition{Type: crawl.ConditionHealthy, Status: "True", Reason: reason, Message: "it leaks", LastTransitionTime: ago(5)}

		return &crawl.Proxy{
			ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: name, Labels: map[string]string{crawl.LabelPool: pool}},
			Status:     crawl.ProxyStatus{Phase: crawl.PhaseReady, Conditions: []metav1.Condition{healthy}},
		}
	}

	wantLines(t, list(t,
		proxy("free-a", "free", wire.ReasonHealthy), proxy("free-c", "free", wire.ReasonLeaksClient), proxy("free-b", "free", wire.ReasonLeaksClient),
		proxy("paid-a", "paid", wire.ReasonHealthy), proxy("single", "", wire.ReasonLeaksClient),
	),
		"Warning address-revealed Proxy crawl/single for 5m0s: it leaks",
		"Warning address-revealed ProxyPool crawl/free for 5m0s: 2 of its proxies; free-b: it leaks",
	)
}

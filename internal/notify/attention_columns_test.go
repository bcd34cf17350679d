package notify_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestExposedColumnsAreListed(t *testing.T) {
	pool := func(name string, exposed ...string) client.Object {
		return &crawl.ProxyPool{
			ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: name},
			Status:     crawl.ProxyPoolStatus{List: &crawl.PoolListStatus{ExposedColumns: exposed}},
		}
	}

	wantLines(t, list(t, pool("new"), pool("old", "change_ip", "rack")),
		"Warning columns-exposed ProxyPool crawl/old for 0s: these columns are attributes, and may hold a vendor's key: change_ip, rack",
	)
}

package poolcli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// wait prints progress until the pool has applied this revision of the list and is Ready. It fails after
// i.timeout, or as soon as the pool reports failing proxies or an invalid health check.
func (i *importer) wait(ctx context.Context, revision string) error {
	last := "the pool has not been reconciled; check that the starter and worker are running"
	err := wait.PollUntilContextTimeout(ctx, 500*time.Millisecond, i.timeout, true, func(ctx context.Context) (bool, error) {
		var pool crawl.ProxyPool
		if err := i.cluster.Get(ctx, client.ObjectKey{Namespace: i.Namespace, Name: i.Name}, &pool); err != nil {
			return false, err
		}
		s := pool.Status
		ready := meta.FindStatusCondition(s.Conditions, crawl.ConditionReady)
		if ready == nil || s.ObservedGeneration != pool.Generation || s.List == nil || s.List.Revision != revision {
			return false, nil
		}
		if ready.Message != last {
			last = ready.Message
			i.printf("%s", last)
		}
		if ready.Reason == crawl.ReasonProxiesFailing || ready.Reason == crawl.ReasonInvalidHealthCheck {
			return false, errors.New("the list is imported, but no proxy has passed its health check yet")
		}
		return ready.Status == metav1.ConditionTrue, nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the list is imported, but the pool is not Ready yet: %s", last)
	}
	return err
}

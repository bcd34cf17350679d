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

// recoveryTime allows for the probes that follow a new login. Until then, the pool reports the failures of the old one.
const recoveryTime = time.Minute

// readiness returns the pool's conditions, or nil if the pool has not applied the list yet.
type readiness func(context.Context) ([]metav1.Condition, error)

// readinessOf reads the readiness for a revision of the list from Kubernetes.
func (i *importer) readinessOf(revision string) readiness {
	return func(ctx context.Context) ([]metav1.Condition, error) {
		var pool crawl.ProxyPool
		err := i.cluster.Get(ctx, client.ObjectKey{Namespace: i.Namespace, Name: i.Name}, &pool)
		s := pool.Status
		if err != nil || s.ObservedGeneration != pool.Generation || s.List == nil || s.List.Revision != revision {
			return nil, err
		}

		return s.Conditions, nil
	}
}

// finish waits until the pool is Ready. If its exit addresses turn out to change with each connection, it marks the pool
// as rotating by calling store again. It only warns if the pool is not new, or if the user has said otherwise.
func (i *importer) finish(ctx context.Context, created bool, read readiness, store func() error) error {
	if i.Login != "" && !created && i.timeout > 0 {
		i.printf("waiting for probes with the new login; earlier failures are shown until then")
	}

	conditions, err := i.wait(ctx, read)

	rotation := meta.FindStatusCondition(conditions, crawl.ConditionExitsRotate)
	if err != nil || rotation == nil {
		return err
	}

	if !created || i.Rotating != nil || rotation.Reason != crawl.ReasonAllExitsRotate {
		i.warn("Warning:", rotation.Message)

		return nil
	}

	i.Rotating = new(true)

	if err := store(); err != nil {
		return fmt.Errorf("the list is imported, but needs --rotating: %w", err)
	}

	i.printf("the exit address changes with each connection, so the pool is now marked as rotating; --rotating=false undoes that")

	_, err = i.wait(ctx, read)

	return err
}

// wait prints progress until the pool is Ready. It fails after i.timeout, or as soon as the pool reports failing
// proxies or an invalid health check. It returns the pool's last conditions.
func (i *importer) wait(ctx context.Context, read readiness) (conditions []metav1.Condition, err error) {
	if i.timeout == 0 {
		return nil, nil
	}
	last := "the pool has not been reconciled; check that the starter and worker are running"
	started := time.Now()

	err = wait.PollUntilContextTimeout(ctx, 500*time.Millisecond, i.timeout, true, func(ctx context.Context) (_ bool, err error) {
		conditions, err = read(ctx)

		ready := meta.FindStatusCondition(conditions, crawl.ConditionReady)
		if ready == nil {
			return false, err
		}
		if ready.Message != last {
			last = ready.Message
			i.printf("%s", last)
		}

		if ready.Reason == crawl.ReasonAllExcluded {
			return false, errors.New("the list is imported, but the pool excludes all of its proxies")
		}

		failing := ready.Reason == crawl.ReasonProxiesFailing && (i.Login == "" || time.Since(started) > recoveryTime)
		if failing || ready.Reason == crawl.ReasonInvalidHealthCheck {
			return false, errors.New("the list is imported, but no proxy has passed its health check yet")
		}
		return ready.Status == metav1.ConditionTrue, nil
	})
	if wait.Interrupted(err) {
		return nil, fmt.Errorf("the list is imported, but the pool is not Ready yet: %s", last)
	}

	return conditions, err
}

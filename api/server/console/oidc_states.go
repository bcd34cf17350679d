package console

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	leaseName = "fairlead-sign-in"
	// statePrefix is the key prefix of the annotation that records a used OAuth state value. The annotation's value
	// is the time after which it may be removed.
	statePrefix = "sign-in.rendimiento.ai/"
)

// conflictBackoff retries long enough for a whole team to sign in at once.
var conflictBackoff = wait.Backoff{Steps: 12, Duration: 10 * time.Millisecond, Factor: 1.4, Jitter: 1}

// SignInStates records the OAuth state values of recent sign-ins as annotations on one Kubernetes Lease, so that
// every replica rejects a replayed callback.
type SignInStates struct {
	// Client must not read from a cache.
	Client    client.Client
	Namespace string
}

// use records state as used. It returns ErrSignInStale if the state was used before.
func (s *SignInStates) use(ctx context.Context, state string, now time.Time) error {
	key := fmt.Sprintf("%s%.12x", statePrefix, sha256.Sum256([]byte(state)))
	lostRace := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	err := retry.OnError(conflictBackoff, lostRace, func() error {
		lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: leaseName}}
		if err := s.Client.Get(ctx, client.ObjectKeyFromObject(lease), lease); client.IgnoreNotFound(err) != nil {
			return err
		}
		if lease.Annotations[key] != "" {
			return ErrSignInStale
		}
		maps.DeleteFunc(lease.Annotations, func(key, value string) bool {
			expiry, _ := time.Parse(time.RFC3339, value)
			return strings.HasPrefix(key, statePrefix) && expiry.Before(now)
		})
		// A sign-in attempt expires after SignInAttemptTTL. Keep the record twice as long, in case the replicas' clocks
		// differ.
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, key, now.Add(2*SignInAttemptTTL).UTC().Format(time.RFC3339))
		if lease.ResourceVersion == "" {
			return s.Client.Create(ctx, lease)
		}
		return s.Client.Update(ctx, lease)
	})
	if err != nil && !errors.Is(err, ErrSignInStale) {
		return fmt.Errorf("record the sign-in on Lease %s/%s: %w", s.Namespace, leaseName, err)
	}
	return err
}

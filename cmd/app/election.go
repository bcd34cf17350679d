package app

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// Leader election timings for the starter. Its controllers cannot be started twice, so losing the Lease stops the
// process. A graceful stop releases the Lease at once; only the takeover from a lost pod waits for starterLeaseDuration.
const (
	// starterRenewDeadline outlasts a minute in which Kubernetes is slow or unavailable, and a request that was
	// lost at its end.
	starterRenewDeadline  = 75 * time.Second
	starterRetryPeriod    = 2 * time.Second
	starterRequestTimeout = 12 * time.Second

	// starterLeaseDuration exceeds the time that a leader works after its last renewal was stored, which is
	// up to 113 s: that renewal's response, the retry period, the deadline, and two requests with which client-go tries
	// to release the Lease before the manager stops.
	starterLeaseDuration = 2 * time.Minute
)

// configureElection sets the timings and the lock for the Lease that o names. The manager's own lock would let one
// request take half of the renew deadline, which would need a much longer Lease.
func configureElection(o *manager.Options, config *rest.Config) error {
	host, _ := os.Hostname() // an error is harmless: the random suffix makes the identity unique

	// A pod has one starter at a time, so a restarted container may continue with the Lease of the one that crashed.
	identity := resourcelock.ResourceLockConfig{Identity: host + "_" + cmp.Or(os.Getenv("FAIRLEAD_POD_UID"), rand.Text())}

	// A request times out after half of the last argument.
	lock, err := resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, o.LeaderElectionNamespace, o.LeaderElectionID, identity, config, 2*starterRequestTimeout)
	if err != nil {
		return fmt.Errorf("create the client for the starter's Lease: %w", err)
	}

	o.LeaderElectionResourceLockInterface = lock
	o.LeaseDuration = new(starterLeaseDuration)
	o.RenewDeadline = new(starterRenewDeadline)
	o.RetryPeriod = new(starterRetryPeriod)

	return nil
}

package app

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

const (
	apiTimeout = 5 * time.Second
	// clusterPoll is the time between checks of the cluster ID, which `fairlead restore` can change.
	clusterPoll = 3 * time.Second
)

var apiBackoff = wait.Backoff{Duration: 500 * time.Millisecond, Factor: 2, Cap: 15 * time.Second, Steps: math.MaxInt}

// connect waits for the Kubernetes API and returns the cluster ID. While it waits, it runs r.duringOutage, if set.
// The API component uses that function to keep renewing and releasing leases without Kubernetes.
func (r *runner) connect(ctx context.Context) (id string, err error) {
	if r.duringOutage == nil {
		return r.awaitCluster(ctx)
	}
	if id, err = r.readClusterID(ctx); err == nil {
		return id, nil
	}
	outage, end := context.WithCancel(ctx)
	defer end()
	stopped := make(chan error, 1)
	go func() {
		defer end()
		stopped <- r.duringOutage(r, outage)
	}()
	id, err = r.awaitCluster(outage)
	end()
	return id, cmp.Or(<-stopped, err)
}

// awaitCluster returns the cluster ID, retrying until the API server is available.
func (r *runner) awaitCluster(ctx context.Context) (string, error) {
	for backoff := apiBackoff; ; {
		id, err := r.readClusterID(ctx)
		if err == nil {
			return id, nil
		}

		pause := backoff.Step()
		r.log.Warn("the Kubernetes API is unavailable; retrying", "address", r.rest.Host, "in", pause, "error", err)

		select {
		case <-ctx.Done():
			return "", fmt.Errorf("connect to the Kubernetes API at %s: %w", r.rest.Host, err)
		case <-time.After(pause):
		}
	}
}

// followCluster rebuilds the proxy providers whenever `fairlead restore` changes the cluster ID.
func (r *runner) followCluster(ctx context.Context) error {
	tick := time.NewTicker(clusterPoll)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		id, err := r.readClusterID(ctx)
		if err != nil || id == r.registry.ClusterID() { // err is not logged, because the activities report outages
			continue
		}
		r.log.Info("the cluster ID has changed", "from", r.registry.ClusterID(), "to", id)
		if err := r.registry.SetCluster(id, r.builders(id)); err != nil {
			r.log.Error("cannot rebuild the providers; retrying", "error", err)
		}
	}
}

func (r *runner) readClusterID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	return r.cluster.ID(ctx, r.live)
}

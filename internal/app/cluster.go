package app

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

const (
	apiTimeout        = 5 * time.Second
	initialAPIBackoff = 500 * time.Millisecond
	maxAPIBackoff     = 15 * time.Second
	// clusterPoll is the time between checks for a restored cluster ID.
	clusterPoll = 3 * time.Second
)

// connect waits for the Kubernetes API and returns the cluster ID. It runs p.duringOutage while it waits.
func (p *runner) connect(ctx context.Context) (id string, err error) {
	if p.duringOutage == nil {
		return p.awaitCluster(ctx)
	}
	if id, err = p.readClusterID(ctx); err == nil {
		return id, nil
	}
	outage, end := context.WithCancel(ctx)
	defer end()
	stopped := make(chan error, 1)
	go func() {
		defer end()
		stopped <- p.duringOutage(p, outage)
	}()
	id, err = p.awaitCluster(outage)
	end()
	return id, cmp.Or(<-stopped, err)
}

// awaitCluster returns the cluster ID, retrying until the API server is available.
func (p *runner) awaitCluster(ctx context.Context) (string, error) {
	for pause := initialAPIBackoff; ; pause = min(2*pause, maxAPIBackoff) {
		id, err := p.readClusterID(ctx)
		if err == nil {
			return id, nil
		}
		p.log.Warn("the Kubernetes API is unavailable; retrying", "address", p.rest.Host, "in", pause, "error", err)
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("connect to the Kubernetes API at %s: %w", p.rest.Host, err)
		case <-time.After(pause):
		}
	}
}

// followCluster rebuilds the providers whenever a restore changes the cluster ID.
func (p *runner) followCluster(ctx context.Context) error {
	tick := time.NewTicker(clusterPoll)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		id, err := p.readClusterID(ctx)
		if err != nil || id == p.registry.ClusterID() { // the activities report an outage
			continue
		}
		p.log.Info("the cluster ID has changed", "from", p.registry.ClusterID(), "to", id)
		if err := p.registry.SetCluster(id, p.builders(id)); err != nil {
			p.log.Error("cannot rebuild the providers; retrying", "error", err)
		}
	}
}

func (p *runner) readClusterID(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	return p.cluster.ID(ctx, p.live)
}

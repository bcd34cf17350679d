package app

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/kubernetes"
	"example.com/fairlead/activities/provider/kvm"
	"example.com/fairlead/activities/provider/process"
)

// builders returns a builder for each provider type.
func (r *runner) builders(clusterID string) map[string]provider.Builder {
	all := CloudBuilders(clusterID)
	all[process.Type] = process.Builder(process.Options{ClusterID: clusterID})
	all[kubernetes.Type] = kubernetes.Builder(r.rest, clusterID)
	all[kvm.Type] = kvm.Builder(clusterID)
	return all
}

func (r *runner) providerTypes() []string { return slices.Collect(maps.Keys(r.builders(""))) }

// providers loads the providers file on first use and watches it for changes.
func (r *runner) providers() (*provider.Registry, error) {
	if r.registry != nil {
		return r.registry, nil
	}
	var err error
	if r.registry, err = provider.Load(r.providersFile, r.builders(r.clusterID), r.log); err != nil {
		return nil, err
	}
	if err := r.registry.SetCluster(r.clusterID, r.builders(r.clusterID)); err != nil {
		return nil, err
	}
	if err := errors.Join(r.mgr.Add(anyReplica(r.registry.Follow)), r.mgr.Add(anyReplica(r.followCluster))); err != nil {
		return nil, fmt.Errorf("follow the providers file: %w", err)
	}
	return r.registry, nil
}

package app

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/gcp"
	"example.com/fairlead/activities/provider/kubernetes"
	"example.com/fairlead/activities/provider/kvm"
	"example.com/fairlead/activities/provider/process"
)

// builders returns a builder for each provider type.
func (p *runner) builders(clusterID string) map[string]provider.Builder {
	return map[string]provider.Builder{
		process.Type:    process.Builder(process.Options{ClusterID: clusterID}),
		kubernetes.Type: kubernetes.Builder(p.rest, clusterID),
		gcp.Type:        gcp.Builder(clusterID),
		kvm.Type:        kvm.Builder(clusterID),
	}
}

func (p *runner) providerTypes() []string { return slices.Collect(maps.Keys(p.builders(""))) }

// providers loads the providers file on first use and watches it for changes.
func (p *runner) providers() (*provider.Registry, error) {
	if p.registry != nil {
		return p.registry, nil
	}
	var err error
	if p.registry, err = provider.Load(p.providersFile, provider.NamesOnly(p.providerTypes()...), p.log); err != nil {
		return nil, err
	}
	if err := p.registry.SetCluster(p.clusterID, p.builders(p.clusterID)); err != nil {
		return nil, err
	}
	if err := errors.Join(p.mgr.Add(anyReplica(p.registry.Follow)), p.mgr.Add(anyReplica(p.followCluster))); err != nil {
		return nil, fmt.Errorf("follow the providers file: %w", err)
	}
	return p.registry, nil
}

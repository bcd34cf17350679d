package app

import (
	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/ec2"
	"example.com/fairlead/activities/provider/gcp"
	"example.com/fairlead/activities/provider/hetzner"
)

// CloudBuilders returns the builder of each cloud's provider type, for a cluster.
func CloudBuilders(clusterID string) map[string]provider.Builder {
	return map[string]provider.Builder{
		ec2.Type:     ec2.Builder(clusterID),
		gcp.Type:     gcp.Builder(clusterID),
		hetzner.Type: hetzner.Builder(clusterID),
	}
}

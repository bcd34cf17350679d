// Package clouds registers the providers for public clouds, some of whose packages are internal.
package clouds

import (
	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/gcp"
)

// Builders returns the builder of each cloud's provider type, for a cluster.
func Builders(clusterID string) map[string]provider.Builder {
	return map[string]provider.Builder{
		gcp.Type: gcp.Builder(clusterID),
	}
}

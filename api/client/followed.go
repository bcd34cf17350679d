package client

// Unreachable returns a warning for each followed cluster with a recorded failure. Client.Attention omits these,
// because they send no notification and fail no check.
func (v ClusterView) Unreachable() (warnings []Attention) {
	for _, c := range v.Clusters {
		if c.Role != ClusterFollowed || c.Error == "" || c.Slow {
			continue
		}

		warnings = append(warnings, Attention{
			Severity: SeverityWarning, Kind: "Cluster", Name: c.Name, Title: "Followed cluster unreachable", Page: "/clusters",
			Message: "changes wait while it is unreachable: " + c.Error, Retry: "automatic, until it responds",
			Remedy: "restore that cluster, or correct the GitSync's follow; `fairlead addon sync NAME` approves a change without it",
		})
	}

	return warnings
}

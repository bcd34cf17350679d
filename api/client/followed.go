package client

// Unreachable returns a warning for each followed cluster that does not respond. Client.Attention omits these, because
// they send no notification and fail no check.
func (v ClusterView) Unreachable() (warnings []Attention) {
	for _, c := range v.Clusters {
		if c.Role != ClusterFollowed || c.Error == "" {
			continue
		}

		title := "Followed cluster unreachable"
		if c.Slow {
			title = "Followed cluster slow or unreachable"
		}

		warnings = append(warnings, Attention{
			Severity: SeverityWarning, Kind: "Cluster", Name: c.Name, Title: title, Page: "/clusters",
			Message: "changes wait while it is unreachable: " + c.Error, Retry: "automatic, until it responds",
			Remedy: "restore that cluster, or correct the GitSync's follow; `fairlead addon sync NAME` approves a change without it",
		})
	}

	return warnings
}

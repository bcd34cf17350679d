package access

// This file names the request headers that carry what Kubernetes' Service proxy does not pass on to the API.

const (
	// TokenHeader holds a token. Kubernetes uses the Authorization header itself, and removes it. The API names
	// TokenHeader in Vary when it has read it. A command of 0.13.0 would otherwise report a wrong token as an old API.
	TokenHeader = "Fairlead-Token" // #nosec G101 -- a header's name
	// HostHeader holds the Host header of the browser. Kubernetes sends its own.
	HostHeader = "Fairlead-Host"
)

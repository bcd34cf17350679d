package access

// This file names the request headers that carry what Kubernetes' Service proxy does not pass on to the API.

const (
	// TokenHeader holds a token. Kubernetes uses the Authorization header itself, and removes it. The API names
	// TokenHeader in Vary when it has read it, which an API up to 0.12.0 does not do.
	TokenHeader = "Fairlead-Token" // #nosec G101 -- a header's name
	// HostHeader holds the Host header of the browser. Kubernetes sends its own.
	HostHeader = "Fairlead-Host"
)

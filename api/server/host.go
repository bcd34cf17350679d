package server

import "example.com/fairlead/internal/pkg/hostname"

// targetOf normalizes the target in a request body. It is empty if the body names none.
func targetOf(text string) (string, error) {
	host, err := hostname.Normalize(text)
	if err != nil {
		return "", badRequest("invalid_body", "target %v", err)
	}
	return host, nil
}

package server

import (
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/hostname"
)

// targetOf normalizes the target host that a request body names. It returns "" if the body names no target.
func targetOf(text string) (string, error) {
	host, err := hostname.Normalize(text)
	if err != nil {
		return "", httpapi.BadRequest("invalid_body", "target %v", err)
	}
	return host, nil
}

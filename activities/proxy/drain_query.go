package proxy

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// proxyResponse holds the fields used from the API's response for a proxy, or from its error response.
type proxyResponse struct {
	Phase        string `json:"phase"`
	Host         string `json:"host"`
	Port         int32  `json:"port"`
	ActiveLeases *int   `json:"activeLeases"`
	EndedLeases  *int   `json:"endedLeases"`
	Bans         *int   `json:"bans"`
	InheritedBan bool   `json:"inheritedBan"`
	Error        string `json:"error"`
	Cooldowns    []struct {
		Target string `json:"target"`
		Result string `json:"result"`
	} `json:"cooldowns"`
}

// query gets a Proxy from the API; known is false if the API does not know it. Every error is an
// *outcome.NotYet, so an unavailable API is polled again.
func (a *Drains) query(ctx context.Context, ref wire.ProxyRef) (proxy proxyResponse, known bool, err error) {
	if a.options.URL == "" {
		return proxyResponse{}, false, notYet("cannot read the leases of Proxy %s: start the worker with --%s", ref, FlagAPIURL)
	}
	req, err := a.request(ctx, ref)
	if err != nil {
		return proxyResponse{}, false, notYet("query the API for Proxy %s: %v", ref, err)
	}
	resp, err := a.client.Do(req)
	if err != nil {
		return proxyResponse{}, false, notYet("query the API for Proxy %s (--%s): %v", ref, FlagAPIURL, err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if err != nil {
		return proxyResponse{}, false, notYet("read the API response for Proxy %s: %v", ref, err)
	}
	return parseResponse(ref, resp.StatusCode, body)
}

func (a *Drains) request(ctx context.Context, ref wire.ProxyRef) (*http.Request, error) {
	base := strings.TrimRight(a.options.URL, "/")
	address := base + "/v1/proxies/" + url.PathEscape(ref.Namespace) + "/" + url.PathEscape(ref.Name)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil || a.options.TokenFile == "" {
		return req, err
	}
	token, err := os.ReadFile(filepath.Clean(a.options.TokenFile))
	if err != nil {
		return nil, fmt.Errorf("read the token (--%s): %w", FlagAPITokenFile, err)
	}
	req.Header.Set("Authorization", "Bearer "+fileutil.Token(token))
	return req, nil
}

func parseResponse(ref wire.ProxyRef, code int, body []byte) (proxy proxyResponse, known bool, err error) {
	readable := json.Unmarshal(body, &proxy) == nil
	switch {
	case code == http.StatusNotFound && proxy.Error == "unknown_proxy":
		return proxy, false, nil
	case code == http.StatusUnauthorized:
		return proxy, false, notYet("the API rejected the worker's token: check --%s", FlagAPITokenFile)
	case code != http.StatusOK:
		return proxy, false, notYet("the API returned %d %s for Proxy %s", code, proxy.Error, ref)
	case !readable || proxy.ActiveLeases == nil:
		return proxy, false, notYet("--%s is not a Fairlead API", FlagAPIURL)
	}
	return proxy, true, nil
}

func notYet(format string, args ...any) error {
	return &outcome.NotYet{After: drainPollInterval, What: fmt.Sprintf(format, args...)}
}

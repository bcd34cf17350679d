package registrylogin

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// maxResponse bounds a token service's response, and maxReason what an error quotes of it, in bytes.
	maxResponse = 1 << 20
	maxReason   = 500
)

// send sends a request to a token service and decodes the JSON response. secret is the credential in the request,
// which an error must not quote.
func send[Response any](client *http.Client, req *http.Request, secret string) (out Response, err error) {
	resp, err := client.Do(req) // #nosec G704 -- from the worker's environment, or from a checked host
	if err != nil {
		return out, fetch.Temporary("%s: %w", fetch.Shown(req.URL), fetch.Bare(err))
	}
	defer func() { _ = resp.Body.Close() }()

	body, err := io.ReadAll(io.LimitReader(text.SafeBody(resp.Body), maxResponse))
	if err != nil {
		return out, fetch.Temporary("%s: %w", fetch.Shown(req.URL), err)
	}

	if resp.StatusCode != http.StatusOK {
		reason := mask.New([][]byte{[]byte(secret)}).Text(string(body))
		throttled := strings.Contains(reason, "ThrottlingException") // ECR sends it with status 400

		return out, failure(fetch.IsRetryableStatus(resp.StatusCode) || throttled)("%s: HTTP %d: %s", fetch.Shown(req.URL), resp.StatusCode, excerpt(reason))
	}

	if json.Unmarshal(body, &out) != nil { // its error may quote a token
		return out, fetch.Temporary("%s: the response is not the expected JSON", fetch.Shown(req.URL))
	}

	return out, nil
}

// failure returns the constructor of temporary or of permanent errors.
func failure(temporary bool) func(format string, args ...any) error {
	if temporary {
		return fetch.Temporary
	}

	return fetch.Permanent
}

// excerpt returns a service's message as one bounded, printable line.
func excerpt(message string) string {
	return text.Head(text.Printable(strings.Join(strings.Fields(message), " ")), maxReason, "…")
}

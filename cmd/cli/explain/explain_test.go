package explain_test

import (
	"errors"
	"fmt"
	"net/url"
	"testing"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli/explain"
)

func TestTextRetainsWhatACommandAddsToAFailedRequest(t *testing.T) {
	unknown := fmt.Errorf("get web: %w", &client.Error{Status: 404, Code: "unknown_addon", Message: "web not found", RequestID: "r1"})
	broken := fmt.Errorf("cancel: %w", &client.Error{Status: 500, Code: "internal", Message: "it broke", RequestID: "r2"})
	refused := fmt.Errorf("put web: %w", &url.Error{Op: "Put", URL: "http://api/v1/addons/web", Err: errors.New("refused")})

	for want, err := range map[string]error{
		"approved, but web not found":                            fmt.Errorf("approved, but %w", unknown),
		"web not found\ncancel: internal: it broke (request r2)": errors.Join(unknown, broken),
		"start the API; your text is in web.yaml":                explain.WithRemedy(fmt.Errorf("%w; your text is in web.yaml", refused), "start the API"),
		"not a Fairlead API response: HTTP 404 Not Found":        &client.Error{Status: 404},
	} {
		if got := explain.Text(err); got != want {
			t.Errorf("Text(%q) = %q, want %q", err, got, want)
		}
	}
}

package charts

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"oras.land/oras-go/v2/registry/remote/errcode"

	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// maxErrorBody bounds what is read of a registry's refusal, and maxReason what is quoted of it, in bytes.
	maxErrorBody = 16 << 10
	maxReason    = 400
)

// errorsIn returns the errors that a registry lists in the body of a failed response. It ignores those of a storage
// server that the registry redirected to, which may quote the signature in its URL.
func errorsIn(resp *http.Response) errcode.Errors {
	var body struct {
		Errors errcode.Errors `json:"errors"`
	}
	if resp.StatusCode >= http.StatusBadRequest && resp.Request.Response == nil {
		_ = json.NewDecoder(io.LimitReader(resp.Body, maxErrorBody)).Decode(&body) // any other body gives no reason
	}

	return body.Errors
}

// withReason adds the registry's first message to err, if err is a refusal of the credentials. The message may echo
// the login, or the token in the request's Authorization header.
func (c *registryClient) withReason(err error, reasons errcode.Errors, authorization string) error {
	if !isRefused(err) || len(reasons) == 0 {
		return err
	}

	var secrets [][]byte
	for _, secret := range []string{c.login.Username, c.login.Password, c.login.Header(), authorization} {
		secrets = append(secrets, []byte(strings.TrimPrefix(strings.TrimPrefix(secret, "Basic "), "Bearer ")))
	}

	refusal, _ := errors.AsType[*Error](err)
	refusal.Reason = text.Head(mask.New(secrets).Text(reasons[0].Message), maxReason, "…")

	return err
}

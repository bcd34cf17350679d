package server

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"strings"
	"time"
	"unicode"

	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/internal/proxies/replace"
	"example.com/fairlead/temporal/wire"
)

// Objects is the uncached client that the API uses to read a Proxy and patch its annotations.
type Objects interface {
	Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error
	Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error
}

const (
	// The API requests a replacement by setting an annotation on the Proxy. The annotation's value is a unique
	// prefix followed by the caller's reason. The prefix is a timestamp in replaceTimeLayout plus
	// replaceRandomChars random characters.
	replaceTimeLayout  = "20060102T150405Z-"
	replaceRandomChars = 8 // 5 random bits each
	// maxReason is the number of bytes left for the reason after the prefix and a space.
	maxReason = crawl.MaxReplaceValue - len(replaceTimeLayout) - replaceRandomChars - len(" ")
)

type replaceRequest struct {
	Reason string `json:"reason"`
}

// replaceResponse names the workflow that performs the replacement, and the annotation value that will appear
// in status.observedReplace.
type replaceResponse struct {
	WorkflowID string `json:"workflowID"`
	Replace    string `json:"replace"`
}

func (b replaceRequest) validate() error {
	switch {
	case len(b.Reason) > maxReason:
		return httpapi.BadRequest("invalid_body", "reason has %d bytes, at most %d are allowed", len(b.Reason), maxReason)
	case strings.ContainsFunc(b.Reason, func(r rune) bool { return !unicode.IsPrint(r) }):
		return httpapi.BadRequest("invalid_body", "reason must be one line, without control characters")
	}
	return nil
}

func (s *server) replace(w http.ResponseWriter, r *http.Request) {
	namespace, name := httpapi.PathParam(r, "namespace"), httpapi.PathParam(r, "name")
	p, value, err := s.requestReplacement(r, namespace, name)
	switch {
	case err == nil:
		httpapi.Respond(w, http.StatusAccepted, replaceResponse{WorkflowID: wire.ProxyID(ref.Of(p)), Replace: value})
	case errors.Is(err, replace.ErrGone):
		unknownProxy(w, r, namespace, name)
	case errors.Is(err, replace.ErrDeleting):
		httpapi.RespondError(w, r, http.StatusConflict, "being_deleted", "proxy "+namespace+"/"+name+" is being deleted and cannot be replaced")
	case errors.Is(err, replace.ErrExternal):
		httpapi.RespondError(w, r, http.StatusConflict, "not_managed", "proxy "+namespace+"/"+name+" is External; only Managed proxies can be replaced")
	default:
		s.fail(w, r, err)
	}
}

func (s *server) requestReplacement(r *http.Request, namespace, name string) (*crawl.Proxy, string, error) {
	if err := httpapi.OperatorOnly(r, "replace proxies"); err != nil {
		return nil, "", err
	}
	var body replaceRequest
	if err := httpapi.DecodeIfAny(r, &body); err != nil {
		return nil, "", err
	}
	if err := body.validate(); err != nil {
		return nil, "", err
	}
	if len(validation.IsDNS1123Label(namespace)) > 0 || len(validation.IsDNS1123Subdomain(name)) > 0 {
		return nil, "", replace.ErrGone // no Proxy can have an invalid name, so report it as not found
	}
	value := strings.TrimSpace(newReplaceValue(time.Now()) + " " + body.Reason)
	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeWriteTimeout)
	defer cancel()
	p, err := replace.Request(ctx, s.Objects, client.ObjectKey{Namespace: namespace, Name: name}, "", value, "API client "+httpapi.CallerOf(r).Name)
	return p, value, err
}

// newReplaceValue returns a unique annotation value. The random suffix keeps two requests in the same second
// distinct.
func newReplaceValue(now time.Time) string {
	return now.UTC().Format(replaceTimeLayout) + strings.ToLower(rand.Text()[:replaceRandomChars])
}

package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/transport"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
)

// confiner sends each request as the ServiceAccount in its context, if there is one. This is the only place that
// turns spec.serviceAccountRef into a Kubernetes identity. It runs after client-go has set the default identity's
// headers, and replaces them.
type confiner struct {
	next    http.RoundTripper
	cluster *Cluster
}

func (c confiner) RoundTrip(req *http.Request) (*http.Response, error) {
	as := account.From(req.Context())
	if as == nil {
		return c.next.RoundTrip(req)
	}
	// The API server impersonates a ServiceAccount whether or not it exists, so deleting one would revoke nothing.
	err := as.Verify(func() error { return c.exists(req.Context(), as.ServiceAccountRef) })
	if err != nil && req.Body != nil {
		_ = req.Body.Close() // a RoundTripper must close the body; the request has failed anyway
	}
	switch name := account.Name(&as.ServiceAccountRef); {
	case apierrors.IsNotFound(err) && c.readsDeletedNamespace(req, as.Namespace):
		return failure(req, http.StatusNotFound, metav1.StatusReasonNotFound, "namespace "+as.Namespace+" does not exist")
	case apierrors.IsNotFound(err):
		// Callers must treat a missing account like a missing permission, and not as an outage or a missing object.
		return failure(req, http.StatusForbidden, metav1.StatusReasonForbidden, "ServiceAccount "+name+" does not exist: create it, or correct serviceAccountRef")
	case err != nil:
		return nil, fmt.Errorf("read ServiceAccount %s: %w", name, err)
	}
	req = req.Clone(req.Context())
	for header := range req.Header {
		if strings.HasPrefix(header, "Impersonate-") {
			delete(req.Header, header)
		}
	}
	req.Header.Set(transport.ImpersonateUserHeader, "system:serviceaccount:"+as.Namespace+":"+as.Name)
	return c.next.RoundTrip(req)
}

// WrappedRoundTripper lets client-go reach the underlying transport.
func (c confiner) WrappedRoundTripper() http.RoundTripper { return c.next }

func (c confiner) exists(ctx context.Context, ref addons.ServiceAccountRef) error {
	_, err := c.cluster.core.ServiceAccounts(ref.Namespace).Get(account.Unconfined(ctx), ref.Name, metav1.GetOptions{})
	return err
}

// readsDeletedNamespace reports whether req reads from the account's own namespace, and that namespace is gone. Its
// objects were deleted together with the account, so an uninstall has nothing left to do there.
func (c confiner) readsDeletedNamespace(req *http.Request, namespace string) bool {
	if req.Method != http.MethodGet || !strings.Contains(req.URL.Path+"/", "/namespaces/"+namespace+"/") {
		return false
	}
	_, err := c.cluster.core.Namespaces().Get(account.Unconfined(req.Context()), namespace, metav1.GetOptions{})
	return apierrors.IsNotFound(err)
}

// failure returns an error response as the API server would send it.
func failure(req *http.Request, code int32, reason metav1.StatusReason, message string) (*http.Response, error) {
	body, err := json.Marshal(metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"},
		Status:   metav1.StatusFailure, Code: code, Reason: reason, Message: message,
	})
	if err != nil {
		return nil, err
	}
	return &http.Response{
		StatusCode: int(code), Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(bytes.NewReader(body)), Request: req,
	}, nil
}

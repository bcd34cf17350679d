package contexts

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/internal/pkg/access"
)

// apiPortName names the port of the API's Service, also if the API has TLS.
const apiPortName = "http"

// serviceProxy sends requests to the API's Service through Kubernetes, for a user who may not forward a port.
type serviceProxy struct {
	// kubernetes adds the user's credentials.
	kubernetes http.RoundTripper
	base       url.URL
	// namespace and name identify the Service and its port, as a Role does.
	namespace, name string
}

// apiError is the body of an error response of the API.
type apiError struct {
	Code    string `json:"error"`
	Message string `json:"message"`
}

func (in installation) newServiceProxy() serviceProxy {
	scheme := "http"
	if hasTLS(in.pod) {
		scheme = "https"
	}

	name := scheme + ":" + in.nameOf(componentAPI) + ":" + apiPortName
	base := in.kube.CoreV1().RESTClient().Get().Namespace(in.namespace).Resource("services").Name(name).SubResource("proxy").URL()

	return serviceProxy{kubernetes: cmp.Or(in.http.Transport, http.DefaultTransport), base: *base, namespace: in.namespace, name: name}
}

// check returns an error unless the API accepts the token. If isReady is false, the API may also be unavailable, because a
// client outlasts a restart.
func (p serviceProxy) check(ctx context.Context, token string, isReady bool) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "/v1/whoami", http.NoBody)
	if err != nil {
		return err
	}

	request.Header.Set(access.TokenHeader, token)

	response, err := p.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("call the API through the Service proxy: %w", err)
	}

	defer func() { _ = response.Body.Close() }()

	var failure apiError

	_ = json.NewDecoder(response.Body).Decode(&failure) // without a message, the status is reported
	reason := cmp.Or(failure.Message, response.Status)

	switch response.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusForbidden:
		return fmt.Errorf("missing permission to get and create pods/portforward in namespace %s, or to get services/proxy of %s, which is enough to read: %s",
			p.namespace, p.name, reason)
	case http.StatusServiceUnavailable:
		if !isReady {
			return nil
		}
	}

	return errors.New(reason)
}

// RoundTrip implements http.RoundTripper. It uses only the path and query of the request's URL.
func (p serviceProxy) RoundTrip(request *http.Request) (*http.Response, error) {
	// The request may come from any local program, and gets the user's credentials. So ".." must not leave the Service.
	target := p.base
	target.Path += path.Clean("/" + request.URL.Path)
	target.RawQuery = request.URL.RawQuery

	out := request.Clone(request.Context())
	out.URL = &target
	out.Host = ""
	out.Header.Set(access.HostHeader, request.Host)

	if token, ok := strings.CutPrefix(out.Header.Get("Authorization"), "Bearer "); ok {
		out.Header.Set(access.TokenHeader, token)
	}

	out.Header.Del("Authorization")   // client-go would not replace it
	out.Header.Del("Accept-Encoding") // so that the transport decompresses a body for restore

	response, err := p.kubernetes.RoundTrip(out)
	if err != nil {
		return nil, err
	}

	return p.restore(response)
}

// restore removes the prefix that Kubernetes adds to redirects and to a page's links, and gives the errors of Kubernetes
// the form of the API's.
func (p serviceProxy) restore(response *http.Response) (*http.Response, error) {
	// Unlike base, this lacks the path of a gateway in front of Kubernetes.
	prefix := "/api/v1/namespaces/" + p.namespace + "/services/" + p.name + "/proxy"

	if location, ok := strings.CutPrefix(response.Header.Get("Location"), prefix); ok {
		response.Header.Set("Location", location)
	}

	isPage := strings.HasPrefix(response.Header.Get("Content-Type"), "text/html")
	if !isPage && response.StatusCode < http.StatusBadRequest {
		return response, nil
	}

	body, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return nil, err
	}

	if isPage {
		body = bytes.ReplaceAll(body, []byte(`="`+prefix), []byte(`="`))
	} else if failure, ok := explainProxyFailure(response, body); ok {
		body, _ = json.Marshal(failure) // strings can always be encoded
	}

	response.Body = io.NopCloser(bytes.NewReader(body))
	response.ContentLength = int64(len(body))
	response.Header.Del("Content-Length")

	return response, nil
}

// explainProxyFailure returns false for an error response that the Service proxy has not caused.
func explainProxyFailure(response *http.Response, body []byte) (apiError, bool) {
	var status metav1.Status

	isFromKubernetes := json.Unmarshal(body, &status) == nil && status.Kind == "Status"

	switch {
	case isFromKubernetes && response.StatusCode == http.StatusForbidden:
		return apiError{Code: "forbidden", Message: status.Message}, true
	case isFromKubernetes && response.StatusCode == http.StatusServiceUnavailable:
		return apiError{Code: "unavailable", Message: "Kubernetes cannot reach the API's Service: " + status.Message +
			"; with networkPolicy.enabled, networkPolicy.clients must include the Kubernetes API server"}, true
	case isFromKubernetes:
		return apiError{Code: "unavailable", Message: "Kubernetes' Service proxy failed: " + status.Message}, true
	}

	return apiError{}, false
}

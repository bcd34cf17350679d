package contexts_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fairlead "example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/netnstest"
	"example.com/fairlead/internal/pkg/access"
)

// newReader returns a cluster whose user has the reader's Role of the manual, and its release's API pod.
func newReader(t *testing.T, args ...string) (*cluster, *corev1.Pod) {
	c := newCluster(t)

	page, err := os.ReadFile("../../docs/operations/contexts.md")
	c.check(err)

	_, text, _ := strings.Cut(string(page), "\n---\n")
	text, _, _ = strings.Cut(text, "```")

	var role rbacv1.Role

	c.check(yaml.UnmarshalStrict([]byte(text), &role))
	c.grant(role.Rules...)
	c.addSecret("fairlead-read-token", map[string]string{"read": "ro"})

	pod := c.newPod("fairlead", "api", "api-1", args...)
	c.startPod(pod, nil)

	meta := metav1.ObjectMeta{Namespace: c.namespace, Name: "fairlead-api"}
	c.check(c.admin.Create(t.Context(), &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 8090}}}}))
	c.check(c.admin.Create(t.Context(), &corev1.Endpoints{ObjectMeta: meta})) //nolint:staticcheck // see serveEndpoint

	return c, pod
}

// serveEndpoint makes pod the endpoint of the API's Service.
func (c *cluster) serveEndpoint(pod *corev1.Pod, handler http.HandlerFunc) {
	const ip = netnstest.Private

	listener, err := net.Listen("tcp", ip+":0")
	c.check(err)

	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	if len(pod.Spec.Containers[0].Args) > 0 {
		server.StartTLS()
	} else {
		server.Start()
	}

	c.t.Cleanup(server.Close)

	pod.Status.PodIP = ip
	c.check(c.admin.Status().Update(c.t.Context(), pod))

	// The Service proxy of Kubernetes 1.34 reads Endpoints, not EndpointSlices.
	endpoints := fmt.Sprintf(`{"subsets":[{"addresses":[{"ip":%q,"targetRef":{"namespace":%q,"name":%q}}],"ports":[{"name":"http","port":%s}]}]}`,
		ip, c.namespace, pod.Name, strings.TrimPrefix(listener.Addr().String(), ip+":"))
	object := &corev1.Endpoints{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "fairlead-api"}} //nolint:staticcheck // see above
	c.check(c.admin.Patch(c.t.Context(), object, client.RawPatch("application/merge-patch+json", []byte(endpoints))))
}

const pageWithLinks = `<link href="/static/a.css"><a href="/">a</a><form action="/sites?q=a%2Fb&amp;b=c"></form><a href="https://site.example/a">b</a>`

// serveReader stands for the API and its console.
func serveReader(w http.ResponseWriter, r *http.Request) {
	seen := r.Header.Get("Authorization") + r.Header.Get(access.TokenHeader) + " " + r.Header.Get(access.KubeUserHeader)

	switch r.URL.Path {
	case "/v1/whoami", "/v1/freeze":
		_, _ = fmt.Fprintf(w, `{"reason":%q}`, seen)
	case "/":
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = fmt.Fprint(w, pageWithLinks)
	case "/old":
		http.Redirect(w, r, "/new?next=%2Fold", http.StatusSeeOther)
	default:
		_, _ = fmt.Fprint(w, r.Header.Get(access.HostHeader), r.URL.RequestURI(), " ", seen)
	}
}

// Kubernetes refuses a loopback address as an endpoint, so the cluster runs in a network namespace that has another.
func TestServiceProxy(t *testing.T) {
	t.Parallel()

	if !netnstest.Inside(t, "127.0.0.1 localhost\n", "") {
		return
	}

	t.Run("a reader uses it", readerUsesTheServiceProxy)
	t.Run("a reader outlasts a pod that is not ready", readerOutlastsAnUnreadyPod)
	t.Run("a wrong token is reported", wrongTokenIsReported)
}

func readerUsesTheServiceProxy(t *testing.T) {
	t.Parallel()

	for name, args := range map[string][]string{"plain": nil, "TLS": {"--tls-cert-file=tls.crt"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			c, pod := newReader(t, args...)
			c.connect("networkPolicy.clients must include the Kubernetes API server")
			c.serveEndpoint(pod, serveReader)
			api := c.connect("<nil>")

			if got, err := api.Frozen(t.Context()); got.Reason != "ro "+c.user {
				t.Errorf("the API saw %q (%v), want the read token and the user", got.Reason, err)
			}

			if _, err := api.Freeze(t.Context(), "no"); !errors.Is(err, fairlead.ErrForbidden) {
				t.Errorf("the error of a change = %v, want ErrForbidden", err)
			}

			links, host, _ := c.serveConsole(freePorts)
			cookie := c.signIn(links.SignIn)

			c.wantReply("GET", "http://"+host, cookie, reply{Status: 200, Body: pageWithLinks})
			c.wantReply("GET", "http://"+host+"/old", cookie, reply{Status: 303, Location: "/new?next=%2Fold", Body: `<a href="/new?next=%2Fold">See Other</a>.`})
			c.wantReply("GET", "http://"+host+"/a%20b?c=d%2Fe", cookie, reply{Status: 200, Body: host + "/a%20b?c=d%2Fe ro " + c.user})

			// The user may get this Secret, but a visitor of the local port may not.
			c.wantReply("GET", "http://"+host+"/../%2e%2e/../secrets/fairlead-read-token", "", reply{Status: 200, Body: host + "/secrets/fairlead-read-token  " + c.user})
		})
	}
}

func readerOutlastsAnUnreadyPod(t *testing.T) {
	t.Parallel()

	c, pod := newReader(t)
	c.connect("Kubernetes cannot reach the API's Service")

	pod.Status.Conditions = nil
	c.check(c.admin.Status().Update(t.Context(), pod))
	api := c.connect("<nil>")

	c.serveEndpoint(pod, serveReader)

	if _, err := api.Frozen(t.Context()); err != nil {
		t.Error(err)
	}
}

func wrongTokenIsReported(t *testing.T) {
	t.Parallel()

	c, pod := newReader(t)

	c.serveEndpoint(pod, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":"unauthorized","message":"invalid token"}`, http.StatusUnauthorized)
	})
	c.connect("invalid token")
}

package contexts_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/websocket"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fairlead "example.com/fairlead/api/client"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestMain(m *testing.M) {
	testcluster.Share()
	os.Exit(localtest.Main(m))
}

var (
	listPods    = rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods"}, Verbs: []string{"list"}}
	getSecrets  = rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"secrets"}, Verbs: []string{"get"}}
	forwardPort = rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods/portforward"}, Verbs: []string{"get", "create"}}
)

func getSecret(name string) rbacv1.PolicyRule {
	rule := getSecrets
	rule.ResourceNames = []string{name}

	return rule
}

var errAuthorized = errors.New("the port-forward is authorized")

// cluster is a namespace of a real API server, and a user who has a role only there. The test plays the kubelet.
type cluster struct {
	t               *testing.T
	admin           client.Client
	namespace, user string
	context         contexts.Context
	// pods has the address behind each "pod:port".
	pods sync.Map
	// refusal, if set, answers port-forwards in place of the kubelet.
	refusal  atomic.Pointer[refusal]
	warnings strings.Builder
}

type refusal struct {
	status int
	body   string
}

func newCluster(t *testing.T) *cluster {
	config := localtest.ControlPlane(t)
	c := &cluster{t: t, admin: localtest.Client(t, config)}
	c.namespace = localtest.Namespace(t, c.admin, "contexts")
	c.user = c.namespace + "@example.com"

	config.Impersonate.UserName = c.user
	transport, err := rest.TransportFor(config)
	c.check(err)
	target, err := url.Parse(config.Host)
	c.check(err)

	front := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Header.Del("Connection")
			r.Out.Header.Del("Upgrade")
		},
		Transport: transport,
		// The API server authorizes a port-forward, and then fails because the pod has no node.
		ModifyResponse: func(r *http.Response) error {
			if path.Base(r.Request.URL.Path) == "portforward" && r.StatusCode == http.StatusBadRequest {
				return errAuthorized
			}

			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			if refused := c.refusal.Load(); refused != nil {
				http.Error(w, refused.body, refused.status)
			} else if errors.Is(err, errAuthorized) {
				r.Header.Set("Connection", "Upgrade")
				r.Header.Set("Upgrade", "websocket")
				websocket.Server{Handler: c.forward}.ServeHTTP(w, r)
			} else {
				http.Error(w, err.Error(), http.StatusBadGateway)
			}
		},
	})
	t.Cleanup(front.Close)

	c.context.Kube = clientcmd.NewDefaultClientConfig(clientcmdapi.Config{}, &clientcmd.ConfigOverrides{
		ClusterInfo: clientcmdapi.Cluster{Server: front.URL}, Context: clientcmdapi.Context{Namespace: c.namespace},
	})

	return c
}

// forward speaks the kubelet's protocol, with the library that the kubelet uses.
func (c *cluster) forward(socket *websocket.Conn) {
	address, _ := c.pods.Load(path.Base(path.Dir(socket.Request().URL.Path)) + ":" + socket.Request().FormValue("ports"))

	pod, err := net.Dial("tcp", fmt.Sprint(address))
	if err != nil {
		return
	}

	defer func() { _ = pod.Close() }()

	go func() {
		defer func() { _ = pod.Close() }()

		for message := []byte{}; websocket.Message.Receive(socket, &message) == nil; {
			_, _ = pod.Write(message[1:])
		}
	}()

	_ = websocket.Message.Send(socket, []byte{0, 0x9a, 0x1f})
	_ = websocket.Message.Send(socket, []byte{1, 0x9a, 0x1f})

	for buffer := make([]byte, 64<<10); err == nil; {
		var n int

		n, err = pod.Read(buffer[1:])
		_ = websocket.Message.Send(socket, buffer[:n+1])
	}
}

func (c *cluster) check(err error) {
	c.t.Helper()

	if err != nil {
		c.t.Fatal(err)
	}
}

// grant gives the user more permissions.
func (c *cluster) grant(rules ...rbacv1.PolicyRule) {
	for _, rule := range rules {
		meta := metav1.ObjectMeta{Namespace: c.namespace, Name: path.Base(rule.Resources[0]) + strings.Join(rule.ResourceNames, "")}
		c.check(c.admin.Create(c.t.Context(), &rbacv1.Role{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{rule}}))
		c.check(c.admin.Create(c.t.Context(), &rbacv1.RoleBinding{
			ObjectMeta: meta, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: meta.Name}, Subjects: []rbacv1.Subject{{Kind: "User", Name: c.user}},
		}))
	}
}

func (c *cluster) addSecret(name string, tokens map[string]string) {
	c.check(c.admin.Create(c.t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: name}, StringData: tokens}))
}

// addPod starts a ready API pod. It gives its name, the token and the user as the reason of a freeze.
func (c *cluster) addPod(release, name string, args ...string) (stop func()) {
	return c.startPod(c.newPod(release, "api", name, args...), map[string]http.HandlerFunc{"8090": func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `{"reason":"%s %s %s","who":"%s"}`, name, r.Header.Get("Authorization"), r.Header.Get(access.KubeUserHeader), strings.Repeat("x", 100_000))
	}})
}

// newPod returns a pod as the chart renders it, with the chart's Temporal.
func (c *cluster) newPod(release, component, name string, args ...string) *corev1.Pod {
	labels := map[string]string{"app.kubernetes.io/name": "fairlead", "app.kubernetes.io/component": component, "app.kubernetes.io/instance": release}
	annotations := map[string]string{"fairlead.rendimiento.ai/read-token-secret": release + "-read-token"}
	env := []corev1.EnvVar{{Name: "TEMPORAL_ADDRESS", Value: release + "-temporal." + c.namespace + ".svc:7233"}, {Name: "TEMPORAL_NAMESPACE", Value: "prod"}}

	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: name, Labels: labels, Annotations: annotations}, Spec: corev1.PodSpec{
		ServiceAccountName: release + "-" + component,
		Containers:         []corev1.Container{{Name: component, Image: "fairlead", Args: args, Env: env}},
		Volumes:            []corev1.Volume{{Name: "tokens", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: release + "-tokens"}}}},
	}}
}

// startPod creates a ready pod that serves the given ports.
func (c *cluster) startPod(pod *corev1.Pod, ports map[string]http.HandlerFunc) (stop func()) {
	var servers []*httptest.Server

	for port, handler := range ports {
		server := httptest.NewUnstartedServer(handler)
		if slices.Contains(pod.Spec.Containers[0].Args, "--tls-cert-file=tls.crt") {
			server.StartTLS()
		} else {
			server.Start()
		}

		c.t.Cleanup(server.Close)
		c.pods.Store(pod.Name+":"+port, server.Listener.Addr().String())
		servers = append(servers, server)
	}

	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: pod.Spec.ServiceAccountName}}
	c.check(client.IgnoreAlreadyExists(c.admin.Create(c.t.Context(), account)))
	c.check(c.admin.Create(c.t.Context(), pod))

	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	c.check(c.admin.Status().Update(c.t.Context(), pod))

	return func() {
		c.check(c.admin.Delete(c.t.Context(), pod))

		for _, server := range servers {
			server.Close()
		}
	}
}

// connect returns a client once the result contains want, because RBAC takes a moment to change. Success is "<nil>".
func (c *cluster) connect(want string) (api *fairlead.Client) {
	c.t.Helper()
	eventually.Sees(c.t, "connecting gives: "+want, 30*time.Second, func() (bool, string) {
		o, err := c.context.Connect(c.t.Context(), func(words ...any) { fmt.Fprintln(&c.warnings, words...) })
		o.Patience = time.Second
		api, _ = fairlead.New(o)

		return strings.Contains(fmt.Sprint(err), want), fmt.Sprint(err)
	})

	return api
}

func (c *cluster) wantCall(api *fairlead.Client, pod, token string) {
	c.t.Helper()

	got, err := api.Frozen(c.t.Context())
	if want := pod + " Bearer " + token + " " + c.user; got.Reason != want {
		c.t.Errorf("the API saw %q (%v), want %q", got.Reason, err, want)
	}
}

func TestEachMissingPermissionIsNamed(t *testing.T) {
	t.Parallel()

	c := newCluster(t)
	c.addSecret("main-tokens", map[string]string{"operator": "op\n", "read": "ro"})
	c.addPod("main", "api-1")

	c.connect("missing permission to list pods in Fairlead's namespace; if that is not " + c.namespace + " or fairlead-system")
	c.grant(listPods)
	c.connect(fmt.Sprintf("missing permission to get secrets/main-read-token in namespace %s, which is enough to read. "+
		"Changes need permission to get secrets/main-tokens in namespace %[1]s, whose operator token equals cluster-admin", c.namespace))
	c.grant(getSecrets)
	c.connect("missing permission to get and create pods/portforward in namespace " + c.namespace + ", or to get services/proxy of http:main-api:http")
	c.grant(forwardPort)
	c.wantCall(c.connect("<nil>"), "api-1", "op")

	if got := c.warnings.String(); got != "" {
		t.Errorf("warnings = %q, want none", got)
	}
}

func TestTheReleaseWithAddonsIsChosen(t *testing.T) {
	t.Parallel()

	c := newCluster(t)
	c.grant(listPods, getSecrets, forwardPort)
	c.addPod("a", "api-a", "--only=proxies")
	c.addPod("b", "api-b", "--only=proxies")
	c.connect(fmt.Sprintf("cannot choose among the releases %s/a, %[1]s/b, of which 0 manage add-ons", c.namespace))

	c.addSecret("c-tokens", map[string]string{"read": "ro"})
	c.addPod("c", "api-c", "--only=proxies,addons")
	c.wantCall(c.connect("<nil>"), "api-c", "ro")

	if got := c.warnings.String(); !strings.Contains(got, "can only read") {
		t.Errorf("warnings = %q, want one about the read token", got)
	}

	c.addPod("d", "api-d", "--only=proxies,addons")
	c.connect("of which 2 manage add-ons")
}

func TestAClientFindsTheNextPodEvenIfItHasTLS(t *testing.T) {
	t.Parallel()

	c := newCluster(t)
	c.grant(listPods, getSecrets, forwardPort)
	c.addSecret("main-tokens", map[string]string{"operator": "op"})
	stop := c.addPod("main", "api-1")
	api := c.connect("<nil>")
	c.wantCall(api, "api-1", "op")

	stop()
	c.addPod("main", "api-2", "--tls-cert-file=tls.crt")
	c.wantCall(api, "api-2", "op")
}

func TestAReaderGetsTheCopyOfTheReadToken(t *testing.T) {
	t.Parallel()

	c := newCluster(t)
	c.grant(listPods, getSecret("main-read-token"), forwardPort)
	c.addSecret("main-tokens", map[string]string{"operator": "op", "read": "ro"})

	older := c.newPod("main", "api", "api-1")
	older.Annotations = nil
	stop := c.startPod(older, nil)
	c.connect("to read, store a read token with `fairlead context add`")
	c.connect("secrets/main-tokens in namespace " + c.namespace + ", whose operator token equals cluster-admin")

	stop()
	c.addPod("main", "api-2")
	c.connect("the release's starter creates it")

	c.addSecret("main-read-token", map[string]string{"read": "ro"})
	c.wantCall(c.connect("<nil>"), "api-2", "ro")

	if got, want := c.warnings.String(), "can only read, because you may not get the Secret "+c.namespace+"/main-tokens"; !strings.Contains(got, want) {
		t.Errorf("warnings = %q, want %q", got, want)
	}

	if got := c.context.Explain(fairlead.ErrForbidden).Error(); !strings.Contains(got, "needs the operator token") {
		t.Errorf("a refused change = %q, want the token that it needs", got)
	}
}

func TestARefusedForwardIsQuotedAndOnlyAPassingOneIsRetried(t *testing.T) {
	t.Parallel()

	c := newCluster(t)
	c.grant(listPods, getSecrets, forwardPort)
	c.addSecret("main-tokens", map[string]string{"operator": "op"})
	c.addPod("main", "api-1")
	c.connect("<nil>")

	// Without an error here, the API's client retries.
	for refused, want := range map[refusal]string{
		{status: 403, body: "the gateway needs the stream permission"}:                "forward a port of pod api-1: 403 Forbidden: the gateway needs the stream permission",
		{status: 403, body: `{"kind":"Status","message":"admission webhook denied"}`}: "forward a port of pod api-1: 403 Forbidden: admission webhook denied",
		{status: 400, body: "streams are not supported"}:                              "forward a port of pod api-1: 400 Bad Request: streams are not supported",
		{status: 404}: "<nil>",
		{status: 429}: "<nil>",
		{status: 503}: "<nil>",
	} {
		c.refusal.Store(&refused)

		if _, err := c.context.Connect(t.Context(), t.Log); fmt.Sprint(err) != want {
			t.Errorf("%+v: error = %v, want %s", refused, err, want)
		}
	}
}

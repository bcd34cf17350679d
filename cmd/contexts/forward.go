package contexts

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// kubernetesTimeout bounds finding the API, and opening one port-forward. It allows for a sign-in in a browser.
const kubernetesTimeout = time.Minute

// The kubelet's WebSocket protocol for port-forwards. Each message starts with the number of its channel, and the first
// message of each channel has only the port.
const (
	forwardProtocol = "v4.channel.k8s.io"
	dataChannel     = 0
	errorChannel    = 1
)

// refusedError is the failure of a port-forward that a retry would repeat.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }

// errMayNotForward is in a refusedError if the user has no Role that allows a port-forward.
var errMayNotForward = errors.New("missing permission to get and create pods/portforward")

// transport sends every request to a port of one of the release's components.
func (r *release) transport(component, port string) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return r.dial(ctx, component, port) },
		// A browser opens six connections, and each new one costs two requests to Kubernetes.
		MaxIdleConnsPerHost: 6,
		// A load balancer in front of Kubernetes may drop an idle connection without closing it.
		IdleConnTimeout: 50 * time.Second,
	}
}

// dial connects to a ready pod of a component. It chooses the pod for each connection, so that a client outlasts a restart.
func (r *release) dial(ctx context.Context, component, port string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, kubernetesTimeout)
	defer cancel()

	selector := labelChart + "," + labelComponent + "=" + component + "," + labelRelease + "=" + r.name

	pods, err := r.kube.CoreV1().Pods(r.namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, err
	}

	i := slices.IndexFunc(pods.Items, isReady)
	if i < 0 {
		return nil, fmt.Errorf("no %s pod is ready in namespace %s", component, r.namespace)
	}

	conn, err := r.forward(ctx, pods.Items[i].Name, port)
	if err != nil || !hasTLS(pods.Items[i]) {
		return conn, err
	}

	// Kubernetes has authenticated the pod, as it does without TLS. The certificate's CA would come from the same cluster.
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}), nil // #nosec G402 -- see above
}

func hasTLS(p corev1.Pod) bool { return argument(p, "--tls-cert-file=") != "" }

func isReady(p corev1.Pod) bool {
	return p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// forward opens one connection to a port of a pod.
func (r *release) forward(ctx context.Context, pod, port string) (net.Conn, error) {
	address := r.kube.CoreV1().RESTClient().Get().Namespace(r.namespace).Resource("pods").Name(pod).SubResource("portforward").Param("ports", port).URL()
	options := &websocket.DialOptions{HTTPClient: r.http, Subprotocols: []string{forwardProtocol}}

	socket, response, err := websocket.Dial(ctx, address.String(), options) //nolint:bodyclose // Dial closes it

	switch {
	case err == nil:
		return &stream{Conn: websocket.NetConn(context.WithoutCancel(ctx), socket, websocket.MessageBinary), socket: socket}, nil
	case response == nil:
		return nil, fmt.Errorf("forward a port of pod %s: %w", pod, err)
	}

	return nil, r.explainResponse(pod, response)
}

// explainResponse returns the error for a response that has not opened a port-forward. It may come from Kubernetes, or from
// a gateway in front of it that has permissions of its own.
func (r *release) explainResponse(pod string, response *http.Response) error {
	body, _ := io.ReadAll(response.Body) // Dial has buffered its start

	var status metav1.Status

	_ = json.Unmarshal(body, &status) // any other body is quoted as it is
	reason := cmp.Or(status.Message, strings.TrimSpace(string(body)), "no reason was given")

	// Only the text tells the authorizer's denial from that of an admission webhook. A WebSocket needs get, and from
	// Kubernetes 1.35 also create.
	if response.StatusCode == http.StatusForbidden && strings.Contains(status.Message, `resource "pods/portforward"`) {
		return refusedError{fmt.Errorf("%w in namespace %s: %s", errMayNotForward, r.namespace, reason)}
	}

	err := fmt.Errorf("forward a port of pod %s: %s: %s", pod, response.Status, reason)

	// A 404 means that the pod has just been deleted.
	mayPass := slices.Contains([]int{http.StatusNotFound, http.StatusRequestTimeout, http.StatusTooManyRequests}, response.StatusCode)
	if mayPass || response.StatusCode >= http.StatusInternalServerError {
		return err
	}

	return refusedError{err}
}

// stream is the data channel of a port-forward.
type stream struct {
	net.Conn

	socket *websocket.Conn
	// opened is true for a channel whose first message has arrived.
	opened [errorChannel + 1]bool
	unread []byte
}

func (s *stream) Read(p []byte) (int, error) {
	for len(s.unread) == 0 {
		_, message, err := s.socket.Read(context.Background()) // Close interrupts it

		switch {
		case websocket.CloseStatus(err) == websocket.StatusNormalClosure:
			return 0, io.EOF
		case err != nil:
			return 0, err
		case len(message) == 0, message[0] > errorChannel:
		case !s.opened[message[0]]:
			s.opened[message[0]] = true
		case message[0] == errorChannel:
			return 0, fmt.Errorf("port-forward: %s", message[1:])
		default:
			s.unread = message[1:]
		}
	}

	n := copy(p, s.unread)
	s.unread = s.unread[n:]

	return n, nil
}

func (s *stream) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(append([]byte{dataChannel}, p...))

	return max(n-1, 0), err
}

// Close does not wait for the peer, which may be gone.
func (s *stream) Close() error { return s.socket.CloseNow() }

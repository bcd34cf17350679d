package contexts

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"golang.org/x/net/websocket"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"example.com/fairlead/internal/pkg/testutil"
)

// gateway stands for clusters behind one address. It chooses the cluster by a token of the form CLUSTER.ROLE, as Teleport
// does by a certificate. A user sees only the context's namespace, and each namespace named team-* has a release.
func gateway(t *testing.T) string {
	mux := http.NewServeMux()

	handle := func(pattern string, respond func(w http.ResponseWriter, r *http.Request, cluster, role string)) {
		mux.HandleFunc("/{prefix}/api/v1/"+pattern, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")

			cluster, role, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), ".")

			switch {
			case role == "":
				w.WriteHeader(http.StatusUnauthorized)
			case !strings.HasPrefix(r.PathValue("namespace"), "team-"):
				w.WriteHeader(http.StatusForbidden)
			default:
				respond(w, r, cluster, role)
			}
		})
	}

	handle("pods", nil)
	handle("namespaces/{namespace}/pods", func(w http.ResponseWriter, r *http.Request, cluster, _ string) {
		labels := map[string]string{labelComponent: "api", labelRelease: "fairlead"}
		_ = json.NewEncoder(w).Encode(corev1.PodList{Items: []corev1.Pod{{
			ObjectMeta: metav1.ObjectMeta{Namespace: r.PathValue("namespace"), Name: "api", UID: types.UID(cluster), Labels: labels},
			Spec:       corev1.PodSpec{Volumes: []corev1.Volume{{Name: tokensVolume, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "tokens"}}}}},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
		}}})
	})
	handle("namespaces/{namespace}/secrets/tokens", func(w http.ResponseWriter, _ *http.Request, _, role string) {
		if role == "guest" {
			w.WriteHeader(http.StatusForbidden)
		} else {
			_ = json.NewEncoder(w).Encode(corev1.Secret{Data: map[string][]byte{role: []byte("token")}})
		}
	})
	handle("namespaces/{namespace}/pods/api/portforward", func(w http.ResponseWriter, r *http.Request, _, _ string) {
		websocket.Server{Handler: func(socket *websocket.Conn) {
			_ = websocket.Message.Send(socket, []byte{dataChannel, 0, 0})

			for request := []byte{}; websocket.Message.Receive(socket, &request) == nil; {
				_ = websocket.Message.Send(socket, []byte("\x00HTTP/1.1 204 No Content\r\n\r\n"))
			}
		}}.ServeHTTP(w, r)
	})

	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)

	return server.URL
}

// workstation has a kubeconfig, and runs a command for all of its contexts.
type workstation struct {
	t      *testing.T
	config *clientcmdapi.Config
	// server is the address of the contexts that are added next.
	server clientcmdapi.Cluster
	// acted receives the name of each context on which the command acts.
	acted  chan string
	stderr transcript
}

// transcript is output that a test may read while it is written.
type transcript struct {
	mu   sync.Mutex
	text string
}

func (t *transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.text += string(p)

	return len(p), nil
}

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.text
}

func newWorkstation(t *testing.T) *workstation {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "kubeconfig"))

	server := clientcmdapi.Cluster{Server: gateway(t) + "/main", InsecureSkipTLSVerify: true}

	return &workstation{t: t, config: clientcmdapi.NewConfig(), server: server, acted: make(chan string, 100)}
}

// add adds a context. Unless the kubeconfig has the user, that name is also the token.
func (w *workstation) add(name, user, namespace string) {
	cluster := w.server.Server + w.server.TLSServerName + w.server.ProxyURL
	w.config.Clusters[cluster] = new(w.server)
	w.config.Contexts[name] = &clientcmdapi.Context{Cluster: cluster, AuthInfo: user, Namespace: namespace}

	if w.config.AuthInfos[user] == nil {
		w.config.AuthInfos[user] = &clientcmdapi.AuthInfo{Token: user}
	}
}

// run returns the rows of the command, and its error.
func (w *workstation) run(ctx context.Context) (rows []Row, err error) {
	if err := clientcmd.WriteToFile(*w.config, os.Getenv("KUBECONFIG")); err != nil {
		return nil, err
	}

	cmd := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
	AddFlag(cmd.Flags())
	cmd.SetArgs([]string{"--context", "*"})
	cmd.SetOut(io.Discard)
	cmd.SetErr(&w.stderr)

	err = AllowSeveral(cmd, func(cmd *cobra.Command, clusters []*Cluster, _ []string) error {
		clusters, names := Each(cmd.Context(), clusters, func(c *Cluster) (string, error) {
			w.acted <- c.Name

			return c.Name, nil
		})

		for i, c := range clusters {
			rows = append(rows, c.Row())

			if c.Err == nil && names[i] != c.Name {
				w.t.Errorf("%s has the result of %s", c.Name, names[i])
			}
		}

		return nil
	}).ExecuteContext(ctx)

	return rows, err
}

// want runs the command. An expected row is NAME, or NAME: and a part of its error.
func (w *workstation) want(want ...string) {
	w.t.Helper()

	rows, err := w.run(w.t.Context())

	var got []string

	failures := 0

	for i, row := range rows {
		got = append(got, row.Cluster)

		if row.Error == "" {
			continue
		}

		failures++
		got[i] += ": " + row.Error

		if i < len(want) {
			if name, part, fails := strings.Cut(want[i], ": "); fails && name == row.Cluster && strings.Contains(row.Error, part) {
				got[i] = want[i]
			}
		}
	}

	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Errorf("rows (-want +got):\n%s", diff)
	}

	summary := fmt.Sprintf("failed on %d of %d clusters", failures, len(rows))
	if failures == 0 && err != nil || failures > 0 && !strings.Contains(fmt.Sprint(err), summary) {
		w.t.Errorf("error = %v, but the command has %s", err, summary)
	}
}

func TestAnInstallationIsSelectedOnceByItsFirstContextThatCanOperate(t *testing.T) {
	w := newWorkstation(t)
	w.add("a-guest", "eu.guest", "team-1")
	w.add("b-reader", "eu.read", "team-1")
	w.add("d", "eu.operator", "team-1")
	w.add("e", "eu.operator", "team-1")

	w.want("d")

	if got, want := w.stderr.String(), "skipped as duplicates of other contexts: a-guest, b-reader, e\n"; got != want || len(w.acted) != 1 {
		t.Errorf("acted %d times and printed %q, want once and %q", len(w.acted), got, want)
	}
}

func TestAReaderStandsForAContextThatFails(t *testing.T) {
	w := newWorkstation(t)
	w.add("a", "eu.guest", "team-1")
	w.add("b", "eu.read", "team-1")
	w.add("c", "eu.read", "team-1")

	w.want("b")

	if got := w.stderr.String(); strings.Count(got, "can only read") != 1 || !strings.HasPrefix(got, "b: ") {
		t.Errorf("stderr = %q, want one warning, for b", got)
	}
}

func TestContextsThatMayLeadToDifferentInstallationsAreAllSelected(t *testing.T) {
	w := newWorkstation(t)
	w.add("a", "eu.operator", "team-1")
	w.add("b-release", "eu.operator", "team-2")
	w.add("b-without-permission", "eu.operator", "shop")
	w.add("c-credentials", "us.operator", "team-1")
	w.add("d-expired", "expired", "team-1")
	w.add("e-unknown", "asia.operator", "shop")

	// The gateway shows these the very same pod, as would a cluster restored from another's snapshot.
	w.server.TLSServerName = "other.example"
	w.add("f-tls-name", "eu.operator", "team-1")
	w.server.Server += "-2"
	w.add("g-path", "eu.operator", "team-1")
	w.server.ProxyURL = "http://" + testutil.ReserveAddress(t)
	w.add("h-proxy", "eu.operator", "shop")

	w.want("a", "b-release", "b-without-permission: missing permission", "c-credentials", "d-expired: credentials", "e-unknown: missing permission", "f-tls-name", "g-path", "h-proxy: proxyconnect")
}

func TestAnUnreachableServerIsReportedOnce(t *testing.T) {
	w := newWorkstation(t)
	w.server.Server = "https://" + testutil.ReserveAddress(t)

	for i := range 30 {
		w.add(fmt.Sprintf("project-%02d", i), "eu.operator", fmt.Sprint("team-", i))
	}

	w.want("project-00: connection refused")
}

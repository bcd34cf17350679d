package contexts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

const (
	never       = clientcmdapi.NeverExecInteractiveMode
	ifAvailable = clientcmdapi.IfAvailableExecInteractiveMode
	always      = clientcmdapi.AlwaysExecInteractiveMode

	execVersion = "client.authentication.k8s.io/v1"
)

// addPlugin adds a user whose plugin runs script, which must set $token. It returns a function that counts the runs.
func (w *workstation) addPlugin(user string, mode clientcmdapi.ExecInteractiveMode, script string) (runs func() int) {
	log := filepath.Join(w.t.TempDir(), "runs")
	script = fmt.Sprintf(`echo >>%s; %s; printf '{"apiVersion":"%s","kind":"ExecCredential","status":{"token":"%%s"}}' "$token"`, log, script, execVersion)
	w.config.AuthInfos[user] = &clientcmdapi.AuthInfo{Exec: &clientcmdapi.ExecConfig{
		APIVersion: execVersion, Command: "sh", Args: []string{"-c", script}, InteractiveMode: mode,
	}}

	return func() int {
		lines, _ := os.ReadFile(log)

		return len(lines)
	}
}

func TestAUserSignsInOnceEvenIfThatFails(t *testing.T) {
	w := newWorkstation(t)
	good := w.addPlugin("good", ifAvailable, "token=eu.operator")
	bad := w.addPlugin("bad", never, "exit 3")

	for _, cluster := range []string{"1", "2"} {
		w.server.Server += cluster
		w.add("bad-"+cluster, "bad", "team-1")
		w.add("good-"+cluster, "good", "team-1")
	}

	const failure = ": sign in with the credential plugin sh: getting credentials: exec: executable sh failed with exit code 3"

	w.want("bad-1"+failure, "bad-2"+failure, "good-1", "good-2")

	if good() != 1 || bad() != 1 {
		t.Errorf("the plugins ran %d and %d times, want once each", good(), bad())
	}
}

func TestAContextActsWhileAnotherUserOfItsServerSignsIn(t *testing.T) {
	w := newWorkstation(t)
	done := filepath.Join(t.TempDir(), "done")

	w.addPlugin("slow", never, "until [ -e "+done+" ]; do sleep 0.05; done; token=eu.operator")
	w.add("a-slow", "slow", "team-1")
	w.add("b", "eu.operator", "team-1")

	// The sign-in ends only once a context has acted.
	written := make(chan error)

	go func() {
		<-w.acted
		written <- os.WriteFile(done, nil, 0o600)
	}()

	w.want("b")

	if err := <-written; err != nil {
		t.Error(err)
	}
}

func TestAnOIDCRefreshIsASignIn(t *testing.T) {
	var requests atomic.Int32

	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer issuer.Close()

	w := newWorkstation(t)
	w.config.AuthInfos["alice"] = &clientcmdapi.AuthInfo{AuthProvider: &clientcmdapi.AuthProviderConfig{
		Name: "oidc", Config: map[string]string{"idp-issuer-url": issuer.URL, "client-id": "kubernetes", "refresh-token": "first"},
	}}
	w.add("a", "alice", "team-1")
	w.server.Server += "-2"
	w.add("b", "alice", "team-1")

	w.want("a: sign in with the credential plugin oidc: ", "b: sign in with the credential plugin oidc: ")

	if got := requests.Load(); got != 1 {
		t.Errorf("the issuer got %d requests, want 1", got)
	}
}

// plugin describes a context's simulated credential plugin.
type plugin struct {
	mode    clientcmdapi.ExecInteractiveMode
	takes   time.Duration
	prompts bool
	fails   bool
}

// silentServer is a context whose server responds to nothing until the test ends. No plugin really runs.
type silentServer struct {
	loader

	ended <-chan struct{}
}

// Namespace is called before Connect's first request.
func (s silentServer) Namespace() (string, bool, error) {
	<-s.ended
	runtime.Goexit()

	return "", false, nil
}

// simulate signs in on a simulated clock, to a server that never responds. It returns the sorted errors, and the time taken.
func simulate(t *testing.T, atTerminal bool, interruptAfter time.Duration, plugins ...plugin) (failures []string, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		config := clientcmdapi.NewConfig()
		config.Clusters["c"] = &clientcmdapi.Cluster{Server: "https://127.0.0.1:1"}
		byName := map[string]plugin{}

		var selected []Context

		for i, p := range plugins {
			name := fmt.Sprint(i)
			byName[name] = p
			config.Contexts[name] = &clientcmdapi.Context{Cluster: "c", AuthInfo: name}
			config.AuthInfos[name] = &clientcmdapi.AuthInfo{Exec: &clientcmdapi.ExecConfig{
				APIVersion: execVersion, Command: "test-login", Args: []string{name}, InteractiveMode: p.mode,
			}}
			kube := clientcmd.NewNonInteractiveClientConfig(*config, name, &clientcmd.ConfigOverrides{}, nil)
			selected = append(selected, Context{Name: name, Kube: silentServer{loader: kube, ended: t.Context().Done()}})
		}

		users := newSignIns(atTerminal)
		users.fetch = func(config *rest.Config) error {
			p := byName[config.ExecProvider.Args[0]]
			if p.prompts && config.ExecProvider.StdinUnavailable {
				return io.EOF
			}

			select {
			case <-time.After(p.takes):
			case <-t.Context().Done():
			}

			if p.fails {
				return io.EOF
			}

			return nil
		}

		ctx, cancel := context.WithTimeout(t.Context(), interruptAfter)
		defer cancel()

		cmd := &cobra.Command{}
		cmd.SetContext(ctx)
		cmd.SetErr(io.Discard)

		began := time.Now()
		clusters, _ := Each(ctx, newClusters(cmd, selected, users), func(*Cluster) (bool, error) { return true, nil })
		took = time.Since(began)

		for _, c := range clusters {
			failures = append(failures, c.Row().Error)

			if strings.Contains(c.Err.Error(), "terminal") != errors.Is(c.Err, ErrTerminalBusy) {
				t.Errorf("%v is not marked as ErrTerminalBusy", c.Err)
			}
		}
	})

	slices.Sort(failures)

	return failures, took
}

func TestEachSignInHasAMinuteBeforeTheSecondsOfItsCluster(t *testing.T) {
	const (
		slow    = 50 * time.Second
		tooSlow = time.Hour

		reached     = "unreachable: no response within 5s"
		signIn      = "sign in with the credential plugin test-login: "
		timedOut    = signIn + "no response within 1m0s"
		interrupted = signIn + "context deadline exceeded"
		busy        = "a credential plugin that timed out may still read the terminal"
	)

	for name, test := range map[string]struct {
		noTerminal, interrupt bool
		plugins               []plugin
		want                  []string
		wantSeconds           int
	}{
		"thirty contexts of a silent server": {
			plugins: slices.Repeat([]plugin{{mode: ifAvailable}}, 30),
			want:    slices.Repeat([]string{reached}, 30), wantSeconds: 5,
		},
		"silent plugins run beside a prompt": {
			plugins: []plugin{{mode: always, takes: slow}, {mode: ifAvailable, takes: slow}, {mode: ifAvailable, takes: slow}, {mode: never, takes: slow}},
			want:    []string{reached, reached, reached, reached}, wantSeconds: 3 + 50 + 5,
		},
		"a prompt waits for the attempts that end soon": {
			plugins: []plugin{{mode: always, takes: slow}, {mode: ifAvailable, takes: time.Second}},
			want:    []string{reached, reached}, wantSeconds: 1 + 50 + 5,
		},
		"prompts take turns": {
			plugins: []plugin{{mode: always, takes: slow}, {mode: always, takes: slow}, {mode: ifAvailable, takes: slow, prompts: true}},
			want:    []string{reached, reached, reached}, wantSeconds: 155,
		},
		"nothing takes turns without a terminal": {
			noTerminal: true,
			plugins:    []plugin{{mode: ifAvailable, takes: slow, prompts: true}, {mode: ifAvailable, takes: slow, prompts: true}},
			want:       []string{reached, reached}, wantSeconds: 55,
		},
		"a plugin that hangs is not started again": {
			plugins: []plugin{{mode: ifAvailable, takes: tooSlow}, {mode: never}},
			want:    []string{timedOut, reached}, wantSeconds: 60,
		},
		"no prompt follows an unanswered one": {
			plugins: []plugin{{mode: always, takes: tooSlow}, {mode: always, takes: tooSlow}},
			want:    []string{timedOut + "; " + busy, signIn + "not started, because " + busy}, wantSeconds: 60,
		},
		"an interrupt that ends the plugin first starts no other": {
			interrupt: true,
			plugins:   slices.Repeat([]plugin{{mode: always, takes: time.Second - time.Millisecond, fails: true}}, 2),
			want:      []string{interrupted, interrupted}, wantSeconds: 1,
		},
		"an interrupt ends every wait": {
			interrupt: true,
			plugins:   []plugin{{mode: always, takes: slow}, {mode: always, takes: slow}, {mode: ifAvailable, takes: slow}},
			want:      []string{interrupted, interrupted, interrupted}, wantSeconds: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			interruptAfter := 24 * time.Hour
			if test.interrupt {
				interruptAfter = time.Second
			}

			got, took := simulate(t, !test.noTerminal, interruptAfter, test.plugins...)
			if diff := cmp.Diff(test.want, got); diff != "" || took.Truncate(time.Second) != time.Duration(test.wantSeconds)*time.Second {
				t.Errorf("took %s, want %ds; errors (-want +got):\n%s", took, test.wantSeconds, diff)
			}
		})
	}
}

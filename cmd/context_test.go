package cmd

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/cmd/backup"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

// terminal is a user's shell, with its own home and working directory.
type terminal struct{ t *testing.T }

func newTerminal(t *testing.T) terminal {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "kubeconfig"))

	// A context must ignore these.
	t.Setenv(cli.EnvURL, "http://"+testutil.ReserveAddress(t))
	t.Setenv(cli.EnvTokenFile, "missing.token")

	return terminal{t}
}

func (s terminal) run(line string) (string, error) {
	var out strings.Builder

	cmd := NewCommand("test")
	cmd.PersistentPreRunE = nil
	cmd.SetIn(strings.NewReader(""))
	cmd.SetOut(&out)
	cmd.SetErr(io.Discard)
	err := execute(s.t.Context(), cmd, strings.Fields(line))

	return out.String(), err
}

// want runs a command whose error must contain failure, or be nil if that is empty. It returns the output.
func (s terminal) want(failure, line string) string {
	s.t.Helper()

	out, err := s.run(line)
	if (err == nil) != (failure == "") || err != nil && !strings.Contains(err.Error(), failure) {
		s.t.Errorf("fairlead %s: error = %v, want %q; output:\n%s", line, err, failure, out)
	}

	return out
}

func (s terminal) write(path, content string) {
	s.t.Helper()

	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// addContext stores a context for a new server, which has its own token and certificate.
func (s terminal) addContext(name string, handler http.HandlerFunc) {
	s.t.Helper()

	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); r.URL.Path != "/healthz" && got != "Bearer token-of-"+name {
			s.t.Errorf("%s received the authorization %q", name, got)
		}

		handler(w, r)
	}))
	s.t.Cleanup(api.Close)

	s.write(name+".token", "token-of-"+name)
	s.write(name+".crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: api.Certificate().Raw})))
	s.want("", fmt.Sprintf("context add %s --api-url %s --token-file %[1]s.token --ca-file %[1]s.crt", name, api.URL))
}

// writeKubeconfig writes one context for each name and URL. The context named current is the current one.
func (s terminal) writeKubeconfig(servers map[string]string) {
	var clusters, named string

	for name, url := range servers {
		clusters += fmt.Sprintf("- {name: %q, cluster: {server: %q}}\n", name, url)
		named += fmt.Sprintf("- {name: %q, context: {cluster: %[1]q}}\n", name)
	}

	s.write(os.Getenv("KUBECONFIG"), "current-context: current\nclusters:\n"+clusters+"contexts:\n"+named)
}

// emptyAPI returns the API of an installation without proxies and add-ons.
func emptyAPI(t *testing.T) http.HandlerFunc {
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}

	cluster := fake.NewClientBuilder().WithScheme(scheme).Build()
	log := localtest.Quiet()

	tokens, err := tokenstore.Open(testutil.TokensFile(t), "", log, clock.RealClock{})
	if err != nil {
		t.Fatal(err)
	}

	api, err := server.New(server.Options{
		Tokens:  tokens,
		Elector: leader.New(leader.Options{Place: leasetest.NewPlace(), Log: log}), Secrets: cluster, Objects: cluster, Log: log, Workflows: noWorkflows{},
		Addons: &server.Addons{Cache: cluster, Objects: cluster, Sets: noSets{}, Live: cluster, Namespace: "fairlead-system"},
	})
	if err != nil {
		t.Fatal(err)
	}

	// Proxies are listed only by a lease engine that runs.
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/proxies" {
			_, _ = io.WriteString(w, `{"proxies":[{"name":"a","lendable":true},{"name":"b"}]}`)
		} else {
			testutil.AsOperator(api).ServeHTTP(w, r)
		}
	}
}

type (
	noWorkflows struct{ server.Signaller }
	noSets      struct{ server.Sets }
)

func TestContextsAreAddedListedAndRemoved(t *testing.T) {
	s := newTerminal(t)
	s.write("token", "s3cret")
	s.writeKubeconfig(map[string]string{"current": "https://a.invalid", "prod": "https://b.invalid"})

	s.want("", "context add prod --api-url https://prod.invalid --token-file token")
	s.want("a name cannot", "context add a,b --api-url https://prod.invalid --token-file token")
	s.want("invalid API URL", "context add other --api-url prod.invalid --token-file token")
	s.want("missing is not a file", "context add other --api-url https://prod.invalid --token-file missing")

	token, _ := filepath.Abs("token")

	want := "NAME API TOKEN-FILE CA-FILE current (kubeconfig) - - prod https://prod.invalid " + token + " -"
	if got := strings.Join(strings.Fields(s.want("", "context list")), " "); got != want {
		t.Errorf("list = %s, want %s", got, want)
	}

	stored, err := os.ReadFile(filepath.Join(os.Getenv("XDG_CONFIG_HOME"), "fairlead", "contexts.yaml"))
	if want := "contexts:\n  prod:\n    apiURL: https://prod.invalid\n    tokenFile: " + token + "\n"; string(stored) != want {
		t.Errorf("file = %q (%v), want %q", stored, err, want)
	}

	s.want("", "context remove prod")
	s.want(`no context "prod" is stored`, "context remove prod")
}

func TestContextRefusals(t *testing.T) {
	s := newTerminal(t)
	s.addContext("prod", func(_ http.ResponseWriter, r *http.Request) { t.Errorf("a refused command has sent %s", r.URL) })
	s.writeKubeconfig(map[string]string{"current": "http://" + testutil.ReserveAddress(t)})

	for line, want := range map[string]string{
		"--context prod status --api-url http://a.invalid": "supplies the URL and the token",
		"--context prod lease ls --token-file prod.token":  "supplies the URL and the token",
		"--context= freeze --reason x":                     "--context is empty",
		"--context prod,typo freeze --reason x":            `no context matches "typo"`,
		"--context p* addon uninstall demo --yes":          "takes one context",
		"--context p* status demo":                         "takes one context",
		"--context p* activity --offset 5":                 "--offset takes one context",
		"--context prod backup file":                       "has only an API",
		"--context prod addon import --out dir":            "has only an API",
		"--context prod pool ls --kubeconfig file":         "has only an API",
		"--context current lease exec -- true":             "needs the API's URL",
		"--context current connect -- true":                "needs the API's URL",
		"--context prod worker":                            "does not act on a context",
	} {
		s.want(want, line)
	}
}

func TestSeveralClustersAreFrozenAndShownWithOneCommand(t *testing.T) {
	s := newTerminal(t)
	s.addContext("prod-eu", emptyAPI(t))
	s.addContext("prod-us", emptyAPI(t))
	s.addContext("staging", emptyAPI(t))
	s.writeKubeconfig(map[string]string{"arn:cluster/prod-down": "http://" + testutil.ReserveAddress(t)})

	const frozen = "Add-ons are frozen. fairlead addon list shows the changes that wait.\n"

	out := s.want("failed on 1 of 3 clusters: arn:cluster/prod-down", "--context *prod-* freeze --reason incident")
	if !strings.Contains(out, "\narn:cluster/prod-down   unreachable: ") || strings.Count(out, frozen) != 2 {
		t.Errorf("want a row for the unreachable cluster and two frozen ones, got:\n%s", out)
	}

	t.Setenv(contexts.Env, "prod-us")

	if got := s.want("", "unfreeze"); got != "Add-ons are not frozen.\n" {
		t.Errorf("output for a single context = %q, want that without a context", got)
	}

	// No lease engine runs, which is a failure.
	s.want("", "status --context prod-*")
	s.want("failed on 2 of 2", "status --context prod-* --check")

	rows := strings.Split(s.want("failed on 1 of 4", "status --context *"), "\n")
	for i, want := range []string{"arn:cluster/prod-down Unknown - - unreachable: ", "prod-eu Failure 1/2 yes: incident", "prod-us Failure 1/2 no", "staging Failure 1/2 no"} {
		if got := strings.Join(strings.Fields(rows[i+1]), " "); !strings.HasPrefix(got, want) {
			t.Errorf("row %d = %q, want %q", i+1, got, want)
		}
	}
}

func TestActivityOfSeveralClustersIsMergedByTime(t *testing.T) {
	s := newTerminal(t)

	for name, minutes := range map[string][2]int{"a": {4, 1}, "b": {3, 2}} {
		s.addContext(name, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"entries":[{"time":"2026-03-01T12:0%d:00Z"},{"time":"2026-03-01T12:0%d:00Z"}]}`, minutes[0], minutes[1])
		})
	}

	type entry struct{ Cluster, Time string }

	type page struct {
		Entries []entry
		More    bool
	}

	var got page
	if err := json.Unmarshal([]byte(s.want("", "activity --context a,b --limit 3 -o json")), &got); err != nil {
		t.Fatal(err)
	}

	want := page{[]entry{{"a", "2026-03-01T12:04:00Z"}, {"b", "2026-03-01T12:03:00Z"}, {"b", "2026-03-01T12:02:00Z"}}, true}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("page (-want +got):\n%s", diff)
	}
}

func TestCommandsWithAKubeconfigUseOnlyTheNamedContext(t *testing.T) {
	s := newTerminal(t)

	var current, named atomic.Int32

	counting := func(requests *atomic.Int32) string {
		cluster := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(http.StatusUnauthorized)
		}))
		t.Cleanup(cluster.Close)

		return cluster.URL
	}

	s.writeKubeconfig(map[string]string{"current": counting(&current), "named": counting(&named)})
	s.write("list", "192.0.2.1:3128\n")
	s.addContext("stored", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":"not_permitted"}`, http.StatusUnprocessableEntity) // which makes a pool command try the kubeconfig
	})

	for _, context := range []string{"named", "stored"} {
		t.Setenv(contexts.Env, context)

		for _, line := range []string{
			"backup file", "restore --cluster-id id", "addon import --out dir", "pool import vendor list", "pool scale demo 1",
			"pool scale demo 1 --kubeconfig " + os.Getenv("KUBECONFIG"),
		} {
			named.Store(0)

			if _, err := s.run(line); err == nil || current.Swap(0) > 0 || (named.Load() > 0) != (context == "named") {
				t.Errorf("%s with the context %s reached the wrong cluster, or succeeded: %v", line, context, err)
			}
		}
	}

	if got := contexts.Named(backup.PeriodicCommand().Flags()); got != "" {
		t.Errorf("a server's own backup uses the context %q, want none", got)
	}
}

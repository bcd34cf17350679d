package addoncli_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/cmd/addoncli"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/charts/outdated"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
)

const planHash = "0123456789abcdefghijklmnopqrstuv0123456789abcdefghij"

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// shell runs `fairlead addon` against a real API server.
type shell struct {
	t       *testing.T
	cluster client.Client
	plan    api.Plan
	// terminal makes every stream count as a terminal.
	terminal bool
	in       string
	out, err bytes.Buffer

	mu sync.Mutex
	// statusEdits simulates the workflow: the next edit is applied to the Addon before each GET. The edits
	// start after the first mutating request, or immediately if editAtOnce is set.
	statusEdits []func(*addons.Addon)
	editAtOnce  bool
	// reconcileWait is how long a command waits for an edit to be reconciled.
	reconcileWait time.Duration
	// mutations records the mutating requests.
	mutations []string
}

// Plan implements server.Sets.
func (s *shell) Plan(context.Context, *addons.Addon) (api.Plan, error) { return s.plan, nil }

// Signer implements server.Sets.
func (s *shell) Signer(context.Context) (func([]byte) string, error) {
	return func([]byte) string { return "signed" }, nil
}

func newShell(t *testing.T, objects ...client.Object) *shell {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	s := &shell{t: t, reconcileWait: time.Minute, cluster: fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).Build()}
	log := localtest.Quiet()

	api, err := server.New(server.Options{
		Tokens:  operatorTokens(t),
		Elector: leader.New(leader.Options{Place: leasetest.NewPlace(), Log: log}), Secrets: s.cluster, Objects: s.cluster, Log: log,
		TemporalUI: temporalui.UI{URL: "https://ui", Namespace: "prod"},
		Workflows:  noWorkflows{}, Addons: &server.Addons{
			Cache: reconciledClient{s.cluster}, Objects: reconciledClient{s.cluster}, Sets: s, Inspector: worker{}, Charts: outdated.New(nil, worker{}.newest, time.Now),
			Live: s.cluster, Namespace: "fairlead-system",
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.beforeRequest(r)
		testutil.AsOperator(api).ServeHTTP(w, r)
	}))
	t.Cleanup(h.Close)
	t.Chdir(t.TempDir())
	t.Setenv(cli.EnvURL, h.URL)
	t.Setenv(cli.EnvTokenFile, "")
	t.Setenv("NO_COLOR", "")
	t.Setenv("TERM", "xterm")
	return s
}

// reconciledClient makes every Addon look as if its workflow had already handled the latest refresh.
type reconciledClient struct{ client.Client }

func (r reconciledClient) Get(ctx context.Context, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
	err := r.Client.Get(ctx, key, o)
	if a, ok := o.(*addons.Addon); ok {
		a.Status.ObservedInputs = a.Inputs(nil)
	}
	return err
}

type noWorkflows struct{}

func (noWorkflows) Lease(context.Context, wire.ProxyRef) error { return nil }

// beforeRequest records a mutating request, or applies the next status edit.
func (s *shell) beforeRequest(r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if strings.HasSuffix(r.URL.Path, "/refresh") || strings.HasSuffix(r.URL.Path, "/fetch") {
		return
	}
	if r.Method != http.MethodGet {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		s.mutations = append(s.mutations, strings.TrimSpace(r.Method+" "+r.URL.RequestURI()+" "+string(body)))
		return
	}
	if len(s.mutations) == 0 && !s.editAtOnce || len(s.statusEdits) == 0 {
		return
	}
	var a addons.Addon
	if err := s.cluster.Get(r.Context(), client.ObjectKey{Name: "demo"}, &a); err != nil {
		s.t.Error(err)
		return
	}
	a.Status.ObservedGeneration = a.Generation
	s.statusEdits[0](&a)
	s.statusEdits = s.statusEdits[1:]
	if err := s.cluster.Update(r.Context(), &a); err != nil {
		s.t.Error(err)
	}
}

// run runs `fairlead addon`.
func (s *shell) run(args ...string) error {
	s.t.Helper()
	s.out.Reset()
	s.err.Reset()
	cmd := &cobra.Command{Use: "addon", SilenceErrors: true, SilenceUsage: true} // as fairlead does
	cmd.AddCommand(addoncli.CommandsOf(2*time.Second, time.Millisecond, s.reconcileWait, func(any) bool { return s.terminal })...)
	cmd.SetArgs(args)
	cmd.SetIn(strings.NewReader(s.in))
	cmd.SetOut(&s.out)
	cmd.SetErr(&s.err)
	return cmd.ExecuteContext(context.WithoutCancel(s.t.Context()))
}

// mustRun runs a command that must succeed, and returns its standard output.
func (s *shell) mustRun(args ...string) string {
	s.t.Helper()
	if err := s.run(args...); err != nil {
		s.t.Fatalf("%v: %v", args, err)
	}
	return s.out.String()
}

// mustFail runs a command that must fail with an error containing want.
func (s *shell) mustFail(want string, args ...string) {
	s.t.Helper()
	if err := s.run(args...); err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("%v: %v, want %q", args, err, want)
	}
}

func addon(name string, edits ...func(*addons.Addon)) *addons.Addon {
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID("uid-" + name), Generation: 2},
		Spec: addons.AddonSpec{
			Namespace: "storage", Source: addons.AddonSource{Helm: &addons.HelmSource{Repo: "https://charts.example", Chart: "storage", Version: "1.2.3"}},
		},
		Status: addons.AddonStatus{
			Phase: addons.PhaseSynced, Message: "all is well", Revision: "storage-1.2.3", ObservedGeneration: 2,
			Health: &addons.Health{Status: addons.HealthHealthy},
		},
	}
	for _, edit := range edits {
		edit(a)
	}
	return a
}

func withPendingPlan(a *addons.Addon) {
	a.Status.Phase, a.Status.Message = addons.PhaseOutOfSync, "2 changes wait"
	a.Status.Plan = &addons.Plan{Hash: planHash, Create: 1, Prune: 1}
	a.Status.Sets = &addons.Sets{Plan: "digest"}
}

func operatorTokens(t *testing.T) *tokenstore.Store {
	t.Helper()

	tokens, err := tokenstore.Open(testutil.TokensFile(t), "", localtest.Quiet(), clock.RealClock{})
	if err != nil {
		t.Fatal(err)
	}

	return tokens
}

func (*shell) InventoryLost(context.Context, *addons.Addon) (bool, error) { return false, nil }

func (*shell) PlanSuspended(context.Context, *addons.Addon) (digest, hash string, err error) {
	return "", "", nil
}

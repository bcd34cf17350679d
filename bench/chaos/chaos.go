package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"

	temporalclient "go.temporal.io/sdk/client"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/conn"
)

const (
	kubeNamespace     = "chaos"
	temporalNamespace = "default"
	// concurrent is the number of Proxy objects whose scripted test steps run at the same time. Objects that are
	// only waiting to converge or to be deleted do not count.
	concurrent = 60
	exporters  = 2
)

// providerNames are the two providers that the test moves Proxies between.
var providerNames = []string{"red", "blue"}

func otherProvider(name string) string {
	if name == providerNames[0] {
		return providerNames[1]
	}
	return providerNames[0]
}

type options struct {
	lifecycles int
	seed       uint64
	// cloud, if set, is the key of cloudKinds whose fakes are used instead of local processes.
	cloud string
	// dir is an empty directory for state and logs.
	dir string
	// binDir contains the server executables.
	binDir string
	out    io.Writer
}

// result counts the completed lifecycles and the violations of Fairlead's guarantees. A lifecycle is one test
// case, which takes a Proxy from creation to deletion.
type result struct {
	lifecycles, leaked, duplicates, stuck int
	// broken counts all other violations.
	broken int
}

// String returns the last line of a run's output. No other line has this format.
func (r result) String() string {
	line := fmt.Sprintf("%d lifecycles: %d leaked, %d duplicates, %d stuck", r.lifecycles, r.leaked, r.duplicates, r.stuck)
	if r.broken > 0 {
		line += fmt.Sprintf(", %d broken", r.broken)
	}
	return line
}

// run holds the shared state of a chaos run.
type run struct {
	options
	canary    string
	secrets   [][]byte // encodings of r.canary, the secret value that must not leak
	role      roleSettings
	stack     *stack
	live      client.WithWatch
	temporal  temporalclient.Client
	signaller *starter.Signaller
	observer  *observer
	progress  *progress
	hits      harness.InterruptionTally
	worker    *program
	starter   *program

	slots, exports chan struct{}
	admission      sync.Mutex
	settled        sync.WaitGroup // done when every lifecycle has ended or is blocked on r.idle
	idle           chan struct{}  // closed once checkIdle finds every remaining object Ready and nothing leaked
	target         net.Listener   // probe target

	stop       context.CancelCauseFunc
	mu         sync.Mutex
	result     result
	violations []*violation
}

// runAll runs the lifecycles and stops at the first violation.
func runAll(ctx context.Context, o options) (result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r := &run{
		options: o, canary: fmt.Sprintf("CANARY%016x", o.seed), stop: stop,
		slots: make(chan struct{}, concurrent), exports: make(chan struct{}, exporters), idle: make(chan struct{}),
	}
	r.secrets = harness.Disguises(r.canary)
	err := r.run(ctx)
	return r.result, err
}

func (r *run) run(ctx context.Context) (err error) {
	r.progress = newProgress(r.out)
	if r.stack, err = startStack(ctx, r.binDir, r.dir); err != nil {
		return fmt.Errorf("start the servers: %w", err)
	}
	defer func() { err = errors.Join(err, r.stack.stop()) }()
	if err := r.connect(ctx); err != nil {
		return err
	}
	defer r.temporal.Close()
	defer r.killProxies()
	scripts := r.scripts()
	err = r.execute(ctx, scripts)
	if err == nil {
		err = errors.Join(r.searchLogs(), r.checkFaultCoverage())
	}
	r.report(context.WithoutCancel(ctx), scripts)
	return err
}

func (r *run) scripts() (scripts []script) {
	for i := range r.lifecycles {
		scripts = append(scripts, newScript(r.seed, i+1))
	}
	return scripts
}

// fail records a violation and stops the run.
func (r *run) fail(v *violation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch v.verdict {
	case leaked:
		r.result.leaked++
	case duplicate:
		r.result.duplicates++
	case stuck:
		r.result.stuck++
	default:
		r.result.broken++
	}
	r.violations = append(r.violations, v)
	r.stop(v)
}

// allFaultsThreshold is the smallest run, in lifecycles, in which every fault is required to fire.
const allFaultsThreshold = 100

// checkFaultCoverage fails the run if a fault never fired, because that fault was not tested. If the run has fewer
// than allFaultsThreshold lifecycles, it only prints such faults. With fake clouds, it checks
// their faults instead of allFaults. Each kind of interruption must also have hit an operation.
func (r *run) checkFaultCoverage() error {
	var missing []string
	for _, f := range allFaults {
		if r.observer.faults[f] == 0 {
			missing = append(missing, string(f))
		}
	}
	if r.cloud != "" {
		missing = r.progress.missingFaults(cloudKinds[r.cloud].faults)
	}

	missing = append(missing, r.hits.Missing()...)
	if len(missing) == 0 {
		return nil
	}
	v := &violation{broken, "", "faults that never fired: " + strings.Join(missing, "; ")}
	if r.lifecycles < allFaultsThreshold {
		r.progress.printf("%s", v.what)
		return nil
	}
	r.fail(v)
	return v
}

// connect sets up the clients, the observer and the providers.
func (r *run) connect(ctx context.Context) error {
	scheme, err := kube.Scheme()
	if err != nil {
		return err
	}
	if r.live, err = client.NewWithWatch(r.stack.rest(), client.Options{Scheme: scheme}); err != nil {
		return fmt.Errorf("create the Kubernetes client: %w", err)
	}
	if err := r.live.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: kubeNamespace}}); err != nil {
		return fmt.Errorf("create the namespace: %w", err)
	}
	quiet := slog.New(slog.DiscardHandler)
	if r.temporal, err = conn.Dial(ctx, conn.Options{Address: r.stack.address, Namespace: temporalNamespace, Log: quiet}); err != nil {
		return err
	}
	if r.target, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return fmt.Errorf("listen for probes: %w", err)
	}
	r.signaller = &starter.Signaller{Temporal: r.temporal}
	r.role = roleSettings{
		Seed: r.seed, Cloud: r.cloud, Kubeconfig: filepath.Join(r.dir, "kubeconfig"), Temporal: r.stack.address, Namespace: temporalNamespace,
		Providers: filepath.Join(r.dir, "providers.yaml"), CallLog: filepath.Join(r.dir, "calls.log"), Owner: os.Getpid(),
		ProbeURL: "http://" + r.target.Addr().String() + "/",
	}
	r.observer = newObserver(kubeNamespace, map[string]string{}, r.role.Owner, r.live, r.fail)
	if err := r.setUpProviders(ctx); err != nil {
		return fmt.Errorf("set up the providers: %w", err)
	}
	return r.stack.kube.WriteKubeconfig(r.role.Kubeconfig, controlplane.Admin)
}

func (r *run) setUpProviders(ctx context.Context) error {
	file := "providers:\n"
	for _, name := range providerNames {
		dir := filepath.Join(r.dir, "state-"+name)
		r.observer.stateDirs[name] = dir
		backend := fmt.Sprintf("process, process: {stateDir: %q}", dir)
		if r.cloud != "" {
			cloud, err := r.startCloud(ctx, name, dir)
			if err != nil {
				return err
			}
			r.observer.clouds[name], backend = cloud, r.cloud+", "+r.cloud+": "+cloud.Settings()
		}
		// Use a fixed maxUnavailable. A percentage would allow fewer replacements as the fleet shrinks near the
		// end of the run, and one replacement that a fault delays would then block the others.
		file += fmt.Sprintf("  - {name: %s, maxUnavailable: 8, type: %s}\n", name, backend)
	}
	return os.WriteFile(r.role.Providers, []byte(file), 0o600)
}

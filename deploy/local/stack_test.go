//go:build verify

package local_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestStack shares one stack between its steps, which depend on their order.
func TestStack(t *testing.T) {
	o := options(t)
	s := start(t, o)
	t.Run("serves its addresses", func(t *testing.T) { checkAddresses(t, s) })
	t.Run("finishes deleting a namespace", func(t *testing.T) { checkNamespaceDeletion(t, s) })
	t.Run("rejects a second start", func(t *testing.T) { checkSecondStart(t, o) })
	t.Run("reports a dead server", func(t *testing.T) { checkServerExit(t, s, o) })
	stop(t, s)
	checkNothingRuns(t, o.StateDir)
	t.Run("retains the state if BeforeClean fails", func(t *testing.T) { checkFailedClean(t, o) })
}

func checkAddresses(t *testing.T, s *local.Stack) {
	if got := fetch(t, s.EchoURL); got != "127.0.0.1\n" {
		t.Errorf("the echo target answers %q", got)
	}
	if got := fetch(t, s.UIAddress); !strings.Contains(got, "<html") {
		t.Errorf("the Temporal UI answers %q", got)
	}
	info, err := os.Stat(s.Kubeconfig)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("kubeconfig is %v (%v), want mode 0600", info, err)
	}
}

func checkNamespaceDeletion(t *testing.T, s *local.Stack) {
	clients, err := kubernetes.NewForConfig(s.RESTConfig)
	if err != nil {
		t.Fatal(err)
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "short-lived"}}
	if _, err := clients.CoreV1().Namespaces().Create(t.Context(), ns, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "inside"}}
	if _, err := clients.CoreV1().ConfigMaps(ns.Name).Create(t.Context(), object, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := clients.CoreV1().Namespaces().Delete(t.Context(), ns.Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually.Until(t, "the namespace is gone", func() bool {
		_, err := clients.CoreV1().Namespaces().Get(t.Context(), ns.Name, metav1.GetOptions{})
		return apierrors.IsNotFound(err)
	})
}

func checkSecondStart(t *testing.T, o local.Options) {
	_, err := local.Start(t.Context(), o)
	var running *local.AlreadyRunningError
	if !errors.As(err, &running) {
		t.Fatalf("second start gave %v", err)
	}
	for _, want := range []string{
		fmt.Sprintf("pid %d since 20", os.Getpid()),
		fmt.Sprintf("Kubernetes API https://127.0.0.1:%d", o.Ports.Kubernetes),
		"HTTP API http://" + o.HTTPAddress,
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error %q does not say %q", err, want)
		}
	}
}

func checkServerExit(t *testing.T, s *local.Stack, o local.Options) {
	if err := syscall.Kill(pidOf(t, o.StateDir, "etcd"), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	select {
	case <-s.Done():
	case <-time.After(settleTimeout):
		t.Fatal("the stack did not notice")
	}
	var exit *child.ExitError
	if !errors.As(s.Err(), &exit) {
		t.Fatalf("the stack reports %v", s.Err())
	}
	if exit.Name != "etcd" || exit.LogFile != filepath.Join(o.StateDir, "log", "etcd.log") || len(exit.Tail) == 0 {
		t.Errorf("the stack reports %+v", exit)
	}
}

func TestTakenAddressFailsTheStartAndLeavesNothing(t *testing.T) {
	o := options(t)
	for flag, address := range map[string]string{
		"--temporal-ui-port": fmt.Sprintf("127.0.0.1:%d", o.Ports.TemporalUI),
		"--http-address":     o.HTTPAddress,
	} {
		t.Run(flag, func(t *testing.T) {
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = l.Close() }()
			_, err = local.Start(t.Context(), o)
			var taken *ports.TakenError
			if !errors.As(err, &taken) || taken.Flag != flag || taken.Holder == nil || taken.Holder.PID != os.Getpid() {
				t.Errorf("start with a taken address gave %v", err)
			}
			checkNothingRuns(t, o.StateDir)
		})
	}
}

func TestAddressGivenTwiceNamesBothFlags(t *testing.T) {
	o := options(t)
	o.HTTPAddress = fmt.Sprintf("127.0.0.1:%d", o.Ports.Echo)
	_, err := local.Start(t.Context(), o)
	if err == nil || !strings.Contains(err.Error(), "--echo-port or --http-address") {
		t.Errorf("start gave %v", err)
	}
	checkNothingRuns(t, o.StateDir)
}

func TestOnlyProductionAcceptsConfigurationInANewDirectory(t *testing.T) {
	accepted := errors.New("the directory is locked")
	for _, tt := range []struct {
		file             string
		production, want bool
	}{{"providers.yaml", true, true}, {"privkey.pem", true, true}, {"operator.token", true, true}, {"thesis.txt", true, false}, {"providers.yaml", false, false}} {
		o := options(t)
		o.Production, o.FindServers = tt.production, func(context.Context) (string, error) { return "", accepted }
		if err := os.WriteFile(filepath.Join(o.StateDir, tt.file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := local.Start(t.Context(), o); errors.Is(err, accepted) != tt.want {
			t.Errorf("%+v: error = %v", tt, err)
		}
	}
}

func TestForeignDirectoryIsRefused(t *testing.T) {
	o := options(t)
	o.Clean = true
	file := filepath.Join(o.StateDir, "thesis.txt")
	if err := os.WriteFile(file, []byte("years of work"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := local.Start(t.Context(), o); err == nil || !strings.Contains(err.Error(), "thesis.txt") {
		t.Errorf("start in a directory of other files gave %v", err)
	}
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
}

func checkFailedClean(t *testing.T, o local.Options) {
	refusal := errors.New("instances still run")
	o.Clean, o.BeforeClean = true, func(context.Context) error { return refusal }
	if _, err := local.Start(t.Context(), o); !errors.Is(err, refusal) {
		t.Fatalf("start gave %v, want the refusal", err)
	}
	if _, err := os.Stat(filepath.Join(o.StateDir, "etcd")); err != nil {
		t.Errorf("state was removed: %v", err)
	}
}

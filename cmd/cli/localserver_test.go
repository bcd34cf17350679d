package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"testing"
)

func announce(t *testing.T, pid int) (LocalServer, func()) {
	t.Helper()
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("KUBECONFIG", "")
	t.Chdir(t.TempDir())
	s := LocalServer{PID: pid, URL: "http://127.0.0.1:9090", TokenFile: "/state/operator.token", Kubeconfig: "/state/kubeconfig"}

	withdraw, err := AnnounceServer(t.TempDir(), s)
	if err != nil {
		t.Fatal(err)
	}
	return s, withdraw
}

func TestRunningServerIsFoundUntilItWithdraws(t *testing.T) {
	want, withdraw := announce(t, os.Getpid())
	if got, _ := FindServer(); !reflect.DeepEqual(got, want) {
		t.Errorf("found %+v, want %+v", got, want)
	}
	withdraw()

	if got, _ := FindServer(); reflect.DeepEqual(got, want) {
		t.Error("found a server that has stopped")
	}
}

func TestKilledServerIsNotFound(t *testing.T) {
	exited := exec.Command("true")
	if err := exited.Run(); err != nil {
		t.Fatal(err)
	}
	killed, _ := announce(t, exited.Process.Pid)
	if got, _ := FindServer(); reflect.DeepEqual(got, killed) {
		t.Error("found a server whose process has exited")
	}
}

func TestDevInTheWorkingDirectoryTakesPrecedence(t *testing.T) {
	announce(t, os.Getpid())
	if err := errors.Join(os.Mkdir(filepath.Dir(devLock), 0o700), os.WriteFile(devLock, fmt.Appendf(nil, `{"pid":%d}`, os.Getppid()), 0o600)); err != nil {
		t.Fatal(err)
	}

	if got, ok := FindServer(); ok {
		t.Errorf("found %+v", got)
	}
}

func TestChosenKubeconfigTakesPrecedence(t *testing.T) {
	s, _ := announce(t, os.Getpid())
	for _, tt := range []struct{ flag, variable, want string }{{"", "", s.Kubeconfig}, {"mine", "", "mine"}, {"", "mine", ""}} {
		t.Setenv("KUBECONFIG", tt.variable)

		if got := ServerKubeconfig(tt.flag); got != tt.want {
			t.Errorf("flag %q, $KUBECONFIG %q: got %q, want %q", tt.flag, tt.variable, got, tt.want)
		}
	}
}

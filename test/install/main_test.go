//go:build verify

package install

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	chartDir = "../../deploy/charts/fairlead"
	timeout  = 3 * time.Minute
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run returns the standard output of a command that must succeed.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), localtest.Program(t, program), args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

func tempFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file.yaml")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	check(t, err)
	return string(data)
}

func loopback(port string) string { return net.JoinHostPort("127.0.0.1", port) }

// get returns the status and body of a response, or 0 and the error. Headers are name, value pairs.
func get(c *http.Client, url string, headers ...string) (int, string) {
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return 0, err.Error()
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := c.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(body)
}

func awaitOK(t *testing.T, c *http.Client, url string, headers ...string) {
	t.Helper()
	eventually.Sees(t, url+" returns 200", timeout, func() (bool, string) {
		code, body := get(c, url, headers...)
		return code == http.StatusOK, fmt.Sprint(code, " ", body)
	})
}

// daemon is a restartable process that is stopped when the test ends.
type daemon struct {
	t     *testing.T
	spec  child.Spec
	dir   string
	group *child.Group
}

func startDaemon(t *testing.T, name string, env []string, command ...string) *daemon {
	t.Helper()
	d := &daemon{t: t, dir: t.TempDir(), spec: child.Spec{Name: name, Env: env, Command: command, Grace: time.Minute}}
	d.start()
	t.Cleanup(func() {
		d.stop()
		if t.Failed() {
			log := d.log()
			t.Logf("log of %s:\n%s", name, log[max(0, len(log)-3000):])
		}
	})
	return d
}

func (d *daemon) start() {
	var err error
	d.group, err = child.NewGroup(d.dir)
	check(d.t, err)
	_, err = d.group.Start(d.spec)
	check(d.t, err)
}

func (d *daemon) stop() {
	if err := d.group.Err(); err != nil {
		d.t.Error(err)
	}
	if err := d.group.Stop(context.Background()); err != nil {
		d.t.Error(err)
	}
}

func (d *daemon) log() string { return readFile(d.t, filepath.Join(d.dir, "log", d.spec.Name+".log")) }

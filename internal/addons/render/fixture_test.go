package render_test

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == isolate.ChildName {
		if err := isolate.Serve(os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// renderer renders charts in a Pool of its own. Timeout and MaxMemory, if set, replace the default limits.
type renderer struct {
	*isolate.Pool
	render.IsolatedRenderer

	Timeout   time.Duration
	MaxMemory int64
}

func (r *renderer) limits() isolate.Limits {
	l := isolate.ChartLimits()
	l.Timeout = cmp.Or(r.Timeout, l.Timeout)
	l.Memory = cmp.Or(r.MaxMemory, l.Memory)

	return l
}

// newRenderer returns a renderer that runs the test binary. It checks that no child outlives the test.
func newRenderer(t *testing.T, change func(*renderer)) *renderer {
	t.Helper()

	r := &renderer{}
	r.Pool = &isolate.Pool{Command: []string{os.Args[0], isolate.ChildName}, Limits: r.limits}
	r.IsolatedRenderer = render.IsolatedRenderer{Pool: r.Pool}

	if change != nil {
		change(r)
	}
	t.Cleanup(func() {
		r.Close()

		if runtime.GOOS == "linux" {
			eventually.Until(t, "no child is left", func() bool { return len(children(t)) == 0 })
		}
	})

	return r
}

// onlyChild waits until there is exactly one child, and returns its PID.
func onlyChild(t *testing.T) int {
	t.Helper()
	var pids []int
	eventually.Until(t, "there is one child", func() bool {
		pids = children(t)
		return len(pids) == 1
	})
	return pids[0]
}

// openFiles counts this process's open files.
func openFiles(t *testing.T) int {
	t.Helper()
	testutil.NeedsLinux(t)

	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(files)
}

// request returns a default request, modified by change if that is not nil.
func request(t *testing.T, change func(*render.Request)) render.Request {
	t.Helper()
	caps, err := render.Offline("", nil)
	if err != nil {
		t.Fatal(err)
	}

	req := render.Request{Release: "shop", Namespace: "trade", Capabilities: caps, Hash: hashOfBytes}
	if change != nil {
		change(&req)
	}
	return req
}

// hashOfBytes is an unkeyed Request.Hash.
func hashOfBytes(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }

// chartOf packages a chart with one template.
func chartOf(t *testing.T, template string) []byte {
	t.Helper()
	return rendertest.Pack(t, "", map[string]string{"c/Chart.yaml": "apiVersion: v2\nname: c\nversion: 1.0.0\n", "c/templates/a.yaml": template})
}

const configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {a: b}\n"

// testChart packages a test chart.
func testChart(t *testing.T, name string) []byte {
	t.Helper()
	files := map[string]string{}
	dir := os.DirFS(filepath.Join("testdata", "charts", name))
	err := fs.WalkDir(dir, ".", func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(dir, file)
		files[path.Join(name, file)] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return rendertest.Pack(t, "", files)
}

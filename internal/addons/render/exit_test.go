package render_test

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// blockedRender is a render that is waiting for a lookup.
type blockedRender struct {
	asked, answer chan struct{}
	failed        chan error
}

func startBlockedRender(ctx context.Context, t *testing.T, r *renderer) blockedRender {
	t.Helper()
	a := blockedRender{asked: make(chan struct{}), answer: make(chan struct{}), failed: make(chan error, 1)}
	var once sync.Once
	req := request(t, func(req *render.Request) {
		req.Lookup = func(ctx context.Context, _ render.Question) (map[string]any, error) {
			once.Do(func() { close(a.asked) })
			select {
			case <-a.answer:
			case <-ctx.Done():
			}
			return nil, ctx.Err()
		}
	})
	archive := chartOf(t, `{{ $n := lookup "v1" "Node" "" "a" }}`+configMap)
	go func() {
		_, _, _, err := r.Chart(ctx, archive, req)
		a.failed <- err
	}()
	return a
}

func TestKilledChildFailsOnlyItsRender(t *testing.T) {
	r := newRenderer(t, nil)
	a := startBlockedRender(t.Context(), t, r)
	<-a.asked
	if err := syscall.Kill(onlyChild(t), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	close(a.answer)

	if err := <-a.failed; !errors.Is(err, isolate.ErrEnded) || !strings.Contains(err.Error(), "killed") {
		t.Errorf("got error %v, want one that says it was killed", err)
	}
	if _, _, _, err := r.Chart(t.Context(), chartOf(t, configMap), request(t, nil)); err != nil {
		t.Errorf("the next render: %v", err)
	}
}

func TestDeadIdleChildIsNotReused(t *testing.T) {
	r := newRenderer(t, nil)
	for range 3 {
		if _, _, _, err := r.Chart(t.Context(), chartOf(t, configMap), request(t, nil)); err != nil {
			t.Fatal(err)
		}
		pid := onlyChild(t)
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		eventually.Until(t, "the child has exited", func() bool { return len(children(t)) == 0 })
	}
}

func TestCancellationStopsTheChild(t *testing.T) {
	r := newRenderer(t, nil)
	ctx, cancel := context.WithCancelCause(t.Context())
	a := startBlockedRender(ctx, t, r)
	<-a.asked
	cause := errors.New("canceled by the test")
	cancel(cause)
	if err := <-a.failed; !errors.Is(err, cause) {
		t.Errorf("got error %v, want the cause", err)
	}
	if left := children(t); len(left) > 0 {
		t.Errorf("children %v are left", left)
	}
}

func TestServeReturnsOnEOFDuringRender(t *testing.T) {
	in, feed := io.Pipe()
	served := make(chan error, 1)
	questions, out := io.Pipe()

	go func() { served <- isolate.Serve(in, out) }()

	// The lookup is never answered, so the render never completes.
	body, err := json.Marshal(map[string]any{
		"Release": "a", "Namespace": "b", "KubeVersion": "v1.37.0", "Lookup": true, "Archive": chartOf(t, `{{ lookup "v1" "Node" "" "a" }}`),
	})
	if err != nil {
		t.Fatal(err)
	}

	type frame struct {
		Job       string
		Body      []byte
		HeapLimit int64
	}

	if err := gob.NewEncoder(feed).Encode(frame{Job: "render the chart", Body: body, HeapLimit: 1 << 40}); err != nil {
		t.Fatal(err)
	}

	var got frame
	if err := gob.NewDecoder(questions).Decode(&got); err != nil || !bytes.Contains(got.Body, []byte(`"Node"`)) {
		t.Fatalf("got %q and error %v, want a lookup", got.Body, err)
	}

	if err := feed.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-served; err != nil {
		t.Errorf("Serve: %v", err)
	}
}

func TestInvalidChildCommandIsAnError(t *testing.T) {
	for name, command := range map[string][]string{
		"missing":               {"/no/such/program"},
		"exits at once":         {"/bin/true"},
		"prints something else": {"/bin/echo", "hello, this is no renderer at all"},
	} {
		t.Run(name, func(t *testing.T) {
			before := openFiles(t)

			r := newRenderer(t, func(r *renderer) { r.Command = command })
			if _, _, _, err := r.Chart(t.Context(), chartOf(t, configMap), request(t, nil)); err == nil {
				t.Error("the render succeeded, want an error")
			}
			if after := openFiles(t); after != before {
				t.Errorf("%d files are open, %d were before", after, before)
			}
		})
	}
}

func TestSecretsStayOutOfArgsEnvAndStderr(t *testing.T) {
	const canary = "canary-of-the-values"
	t.Setenv("OF_THE_PARENT", canary)
	log := t.TempDir() + "/stderr"
	r := newRenderer(t, func(r *renderer) {
		r.Command = append([]string{"/bin/sh", "-c", `exec 2>"$0"; exec "$@"`, log}, r.Command...)
	})
	// Helm logs values whose type conflicts with the default, including their content.
	_, _, _, err := r.Chart(t.Context(), rendertest.Pack(t, "", map[string]string{
		"c/Chart.yaml": "apiVersion: v2\nname: c\nversion: 1.0.0\n", "c/templates/a.yaml": configMap, "c/values.yaml": "db: {password: x}\n",
	}), request(t, func(req *render.Request) {
		req.Values, req.Secrets = map[string]any{"db": canary}, [][]byte{[]byte(canary)}
	}))
	if err != nil {
		t.Fatal(err)
	}
	proc := "/proc/" + strconv.Itoa(onlyChild(t))
	for _, file := range []string{proc + "/cmdline", proc + "/environ", log} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(text, []byte(canary)) {
			t.Errorf("%s has the secret: %q", file, text)
		}
	}
}

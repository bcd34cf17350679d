//go:build soak && node

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/node"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakNodeRendersFitTheContainer gives the worker a memory limit of the size of the chart's request.
func TestSoakNodeRendersFitTheContainer(t *testing.T) {
	const large = 20

	n := newNeighbourhood(t)
	container := newMemoryCgroup(t, 512<<20)
	repo := testutil.NewGitRepo(t, map[string]string{
		"large/kustomization.yaml": "resources: [crds.yaml, a.yaml]",
		"large/crds.yaml":          largeCRDs(),
		"large/a.yaml":             "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}",
		"runaway/Chart.yaml":       "{apiVersion: v2, name: runaway, version: 1.0.0}",
		"runaway/templates/a.yaml": `{{ $d := dict }}{{ range until 100000 }}{{ $_ := set $d (toString .) (repeat 1000000 "x") }}{{ end }}`,
	}).Serve().URL

	launchComponent(t, "starter", n.limited, n.temporalAddress, n.temporalNamespace, "--only=addons")
	container.start(t, program, "worker", "--only=addons", "--kubeconfig", n.kubeconfig, "--cache-dir", t.TempDir(),
		"--temporal-address", n.temporalAddress, "--temporal-namespace", n.temporalNamespace)

	for i := range large {
		n.createObject(folderAddon, fmt.Sprint("large-", i), repo, "large", fmt.Sprintf("kustomize: {namePrefix: large-%d-}", i))

		if i == large/2 {
			n.createObject(folderAddon, "runaway", repo, "runaway", "")
			n.createObject(folderAddon, "small", n.repo, "chart", "")
		}
	}

	largeFailed := regexp.MustCompile(`large-\d+ Error`)
	largeSynced := regexp.MustCompile(`large-\d+ Synced`)
	runawayNamed := regexp.MustCompile(`runaway Error .*memory limit of the container, 512 MiB`)

	// Polling is slow, because kubectl would otherwise take the renders' CPU time.
	ticks := time.Tick(2 * time.Second)

	eventually.Sees(t, "the sound add-ons are synced, and the runaway has failed", 15*time.Minute, func() (bool, string) {
		<-ticks

		states := n.kubectl("get", "radd", "-o", `jsonpath={range .items[*]}{.metadata.name} {.status.phase} {.status.message}{"\n"}{end}`)
		synced := len(largeSynced.FindAllString(states, -1))

		switch events, err := os.ReadFile(container.events); {
		case !strings.Contains(string(events), "oom_kill 0\n"):
			t.Fatalf("the cgroup's events are %q (error %v), want no OOM kill\n%s", events, err, states)
		case largeFailed.MatchString(states):
			t.Fatalf("a sound add-on has failed:\n%s", states)
		case synced >= large/2 && !strings.Contains(states, "small Synced"):
			t.Fatalf("the small add-on waits for the large ones:\n%s", states)
		}

		return synced == large && runawayNamed.MatchString(states), states
	})
}

// largeCRDs returns 4 MB of CRDs. kustomize drops them at the end of the build, which spares the API server.
func largeCRDs() string {
	var text strings.Builder

	for kind := range 10 {
		fmt.Fprintf(&text, `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: kind%ds.example.com, annotations: {config.kubernetes.io/local-config: "true"}}
spec:
  versions:
  - schema:
      openAPIV3Schema:
        properties:
`, kind)

		for field := range 3300 {
			fmt.Fprintf(&text, "          option%d: {type: string, description: %s}\n", field, strings.Repeat("some words ", 7))
		}
	}

	return text.String()
}

type memoryCgroup struct{ dir, events string }

func newMemoryCgroup(t *testing.T, limit int) memoryCgroup {
	t.Helper()

	if err := node.DelegateCgroups(t.Context()); err != nil {
		t.Fatal(err)
	}

	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}

	// On cgroup v2, only the root can have both processes and children with limits.
	parent := "/sys/fs/cgroup"
	limitFile := "memory.max"
	eventsFile := "memory.events"

	if v1 := regexp.MustCompile(`:memory:(.*)`).FindSubmatch(own); v1 != nil {
		parent = filepath.Join(parent, "memory", string(v1[1]))
		limitFile = "memory.limit_in_bytes"
		eventsFile = "memory.oom_control"
	}

	dir, err := os.MkdirTemp(parent, "fairlead-test-")
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		eventually.Until(t, "the cgroup is deleted", func() bool { return os.Remove(dir) == nil })
	})

	if err := os.WriteFile(filepath.Join(dir, limitFile), fmt.Append(nil, limit), 0); err != nil {
		t.Fatal(err)
	}

	return memoryCgroup{dir: dir, events: filepath.Join(dir, eventsFile)}
}

// start runs a copy of a program in the cgroup until the test ends. The pages of the copy count towards the limit, as
// those of an image do.
func (c memoryCgroup) start(t *testing.T, path string, args ...string) {
	t.Helper()

	const script = `echo $$ >"$CGROUP/cgroup.procs" && cp "$0" "$COPY" && sync "$COPY" && exec "$COPY" "$@"`

	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-c", script, path}, args...)...)
	// A high GOGC lets the program's garbage take much of the container, as it does on a busy machine.
	cmd.Env = append(os.Environ(), "GOGC=300", "CGROUP="+c.dir, "COPY="+filepath.Join(t.TempDir(), "program"))
	cmd.Stderr = t.Output()

	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { _ = cmd.Wait() })
}

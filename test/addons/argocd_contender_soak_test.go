//go:build soak

package addons_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/testutil"
)

const comparedTemplate = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ .Chart.Name }}}, data: {v: {{ .Values.v }}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: {{ .Chart.Name }}}, data: {a: Yg==}}
---
{apiVersion: v1, kind: Service, metadata: {name: {{ .Chart.Name }}}, spec: {clusterIP: None, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Chart.Name }}}
spec: {selector: {matchLabels: {app: {{ .Chart.Name }}}}, template: {metadata: {labels: {app: {{ .Chart.Name }}}},
  spec: {containers: [{name: main, image: example.test/a}]}}}
`

// setup says how both tools are installed.
type setup string

const (
	// tuned gives Argo CD the settings of its guide for 1,000 apps, and Fairlead the Temporal server of its release
	// archive. Neither tool runs its API.
	tuned setup = "tuned"
	// defaults gives Argo CD no settings, and Fairlead the Temporal CLI's server. Both tools run their API.
	defaults setup = "defaults"
)

// contender is one installation in the comparison.
type contender struct {
	*migration
	title string
	names []string
	// pids holds the process IDs by component.
	pids map[string]int
	// list is the kind that lists its apps, and synced reports whether one of them is applied.
	list   string
	synced func(*unstructured.Unstructured) bool
	// create defines all apps, and notify does what the tool's webhook does for a commit to some of them.
	create  func()
	notify  func(names ...string)
	results map[string]float64
}

func newContender(t *testing.T, title string, count int) *contender {
	e := clusterEnv(t, startClusterForArgoCD(t)).subtest(t, "apps")
	c := &contender{title: title, results: map[string]float64{}}
	files := map[string]string{}
	for i := range count {
		name := fmt.Sprintf("app-%03d", i)
		c.names = append(c.names, name)
		files["charts/"+name+"/Chart.yaml"] = "{apiVersion: v2, name: " + name + ", version: 1.0.0}"
		files["charts/"+name+"/values.yaml"] = "v: first"
		files["charts/"+name+"/templates/all.yaml"] = comparedTemplate
		files["addons/"+name+".yaml"] = fmt.Sprintf("{name: %s, namespace: %s, git: {path: charts/%[1]s}, prune: true}", name, e.name)
	}
	repo := testutil.NewGitRepo(e, files)
	c.migration = &migration{operator: operator{env: e}, repo: repo, url: repo.Serve().URL}
	return c
}

func startArgoCD(t *testing.T, s setup, count int) *contender {
	c := newContender(t, "Argo CD, "+string(s), count)
	argo := operator{env: c.subtest(t, "argocd")}
	options := argoOptions{program: c.ownCopy(filepath.Join(localtest.Dir(t), "argocd", "argocd")), api: s == defaults}
	annotations := ""
	if s == tuned {
		options.env = argoFastClient
		options.flags = []string{"--status-processors=50", "--operation-processors=25"}
		// With this annotation, a commit makes Argo CD render only the app whose folder changed.
		annotations = "annotations: {argocd.argoproj.io/manifest-generate-paths: .}, "
	}
	c.pids = argo.startArgoCD(options)
	c.list = "ApplicationList.v1alpha1.argoproj.io"
	c.synced = func(o *unstructured.Unstructured) bool {
		return stringAt(o, "status", "operationState", "phase") == "Succeeded"
	}
	c.create = func() {
		for _, name := range c.names {
			argo.createAll(strings.Replace(c.app(name, c.name, c.folder("charts/"+name)), "finalizers:", annotations+"finalizers:", 1))
		}
	}
	c.notify = func(names ...string) {
		for _, name := range names {
			c.annotate(argo.object(application, c.name+"-"+name), "argocd.argoproj.io/refresh", "normal")
		}
	}
	return c
}

func startFairlead(t *testing.T, s setup, count int) *contender {
	c := newContender(t, "Fairlead, "+string(s), count)
	server := temporal.Program
	commands := [][]string{{"worker", "--cache-dir", t.TempDir()}, {"starter"}}
	if s == defaults {
		server = temporal.CLI
		commands = append(commands, []string{"api", "--leases", filepath.Join(t.TempDir(), "leases"), fmt.Sprint("--http-address=127.0.0.1:", freePort(t))})
	}
	group := newGroup(t)
	bin := filepath.Dir(c.ownCopy(filepath.Join(localtest.Dir(t), server)))
	running, err := temporal.Start(t.Context(), group, temporal.Options{Dir: t.TempDir(), BinDir: bin, Port: freePort(t)})
	c.must(err)
	c.pids = map[string]int{"temporal": pidOf(filepath.Join(bin, server))}
	binary, components := c.ownCopy(localtest.Fairlead(t)), newGroup(t)
	for _, args := range commands {
		command := slices.Concat([]string{binary}, args, c.withTemporal(running.Address, "default").flags)
		process, err := components.Start(child.Spec{Name: args[0], Command: command, Grace: time.Second, KeepsNothing: true})
		c.must(err)
		c.pids[args[0]] = process.PID()
	}
	sync := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: c.name}, Spec: addons.GitSyncSpec{Repo: c.url}}
	c.list = "AddonList.v1alpha1.rendimiento.ai"
	c.synced = func(o *unstructured.Unstructured) bool {
		return stringAt(o, "status", "phase") == string(addons.PhaseSynced)
	}
	c.create = func() { c.must(c.client.Create(c.Context(), sync)) }
	c.notify = func(names ...string) { c.annotate(sync, addons.AnnotationRefresh, fmt.Sprint(names[0], len(names))) }
	return c
}

// ownCopy copies a program, so that no other installation shares its pages and lowers its proportional memory.
func (c *contender) ownCopy(program string) string {
	from, err := os.Open(program)
	c.must(err)
	to, err := os.OpenFile(filepath.Join(c.TempDir(), filepath.Base(program)), os.O_CREATE|os.O_WRONLY, 0o700)
	c.must(err)
	_, err = io.Copy(to, from)
	c.must(errors.Join(err, to.Sync(), to.Close(), from.Close()))
	return to.Name()
}

// pidOf returns the child of this process that runs a program, or 0.
func pidOf(program string) int {
	for _, pid := range childrenOf(os.Getpid()) {
		if path, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); path == program {
			return pid
		}
	}
	return 0
}

// settle waits until the tool uses less than a quarter of a core.
func (c *contender) settle() {
	total := func() (seconds float64) {
		for _, pid := range c.pids {
			seconds += cpuOf(pid)
		}
		return seconds
	}
	for busy := true; busy; {
		before := total()
		time.Sleep(settlePeriod)
		busy = total()-before > settlePeriod.Seconds()/4
	}
}

const settlePeriod = 500 * time.Millisecond

// usage holds the CPU seconds of a component and its children, and their proportional set size in MiB.
type usage struct{ cpu, memory float64 }

// usage returns the usage by component. It fails the test if a component has exited.
func (c *contender) usage() map[string]usage {
	all := map[string]usage{}
	for name, pid := range c.pids {
		all[name] = usage{cpuOf(pid), memoryOf(pid)}
		if all[name].memory == 0 {
			c.Fatalf("%s: %s is not running", c.title, name)
		}
	}
	return all
}

func cpuOf(pid int) (seconds float64) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // a process that has exited counts as nothing
	_, rest, _ := strings.Cut(string(stat), ") ")
	if fields := strings.Fields(rest); len(fields) > 15 {
		for _, field := range fields[11:15] { // user and system time, its own and its exited children's
			ticks, _ := strconv.ParseFloat(field, 64)
			seconds += ticks / 100
		}
	}
	for _, child := range childrenOf(pid) {
		seconds += cpuOf(child)
	}
	return seconds
}

func memoryOf(pid int) (mebibytes float64) {
	rollup, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	_, pss, _ := strings.Cut(string(rollup), "Pss:")
	var kilobytes float64
	_, _ = fmt.Sscan(pss, &kilobytes)
	for _, child := range childrenOf(pid) {
		mebibytes += memoryOf(child)
	}
	return mebibytes + kilobytes/1024
}

func childrenOf(pid int) (children []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		text, _ := os.ReadFile(list)
		for field := range strings.FieldsSeq(string(text)) {
			child, _ := strconv.Atoi(field)
			children = append(children, child)
		}
	}
	return children
}

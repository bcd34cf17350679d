package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/text"
)

func TestAPodsProblemNamesItsCause(t *testing.T) {
	pod := func(probes, status string) string {
		return fmt.Sprintf(`{spec: {containers: [{name: web, %s}]}, status: {containerStatuses: [{name: web, %s}]}}`, probes, status)
	}
	stopped := func(code, afterSeconds int, reason string) string {
		return fmt.Sprintf(`restartCount: 3, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: %d, reason: %s, message: secret,
  startedAt: "2026-01-01T00:00:00Z", finishedAt: "2026-01-01T00:00:%02dZ"}}`, code, reason, afterSeconds)
	}
	runningSince := func(at time.Time) string { return `state: {running: {startedAt: "` + at.Format(time.RFC3339) + `"}}` }

	running := runningSince(time.Now().Add(-time.Minute))
	creating := pod("", "state: {waiting: {reason: ContainerCreating}}")

	for name, c := range map[string]struct {
		pods []string
		want string
	}{
		"a memory limit":     {[]string{pod("livenessProbe: {}", stopped(137, 30, "OOMKilled"))}, "container web exited with code 137 (OOMKilled)"},
		"a crash":            {[]string{pod("livenessProbe: {}", stopped(1, 30, "Error"))}, "container web exited with code 1"},
		"a kill at once":     {[]string{pod("livenessProbe: {}", stopped(137, 2, "Error"))}, "container web exited with code 137"},
		"a liveness probe":   {[]string{pod("livenessProbe: {}", stopped(0, 30, "Completed"))}, "container web exited with code 0, probably because its liveness probe fails"},
		"a startup's end":    {[]string{pod("startupProbe: {}", stopped(143, 30, "Error"))}, "container web exited with code 143, probably because its startup probe fails"},
		"a startup probe":    {[]string{pod("startupProbe: {}, readinessProbe: {}", running)}, "container web fails its startup probe"},
		"a readiness probe":  {[]string{pod("startupProbe: {}, readinessProbe: {}", "started: true, "+running)}, "container web fails its readiness probe"},
		"an initial delay":   {[]string{pod("readinessProbe: {initialDelaySeconds: 3600}", running)}, ""},
		"a pod that is up":   {[]string{pod("readinessProbe: {}", "ready: true, "+running)}, ""},
		"one that is new":    {[]string{creating}, "container web waits: ContainerCreating"},
		"a new one, and one": {[]string{creating, pod("readinessProbe: {}", running)}, "container web fails its readiness probe"},
		"an init container": {
			[]string{`{status: {initContainerStatuses: [{name: init, ` + stopped(137, 1, "OOMKilled") + `}]}}`}, "container init exited with code 137 (OOMKilled)",
		},
		"no node": {
			[]string{`{status: {conditions: [{type: PodScheduled, status: "False", reason: Unschedulable,
  message: "0/9 nodes are available: 1 node(s) had untolerated taint {a.b/c: }, 8 Insufficient cpu. preemption: 0/9 nodes are available: 9 No victims."}]}}`},
			"a pod is not scheduled: Unschedulable: 0/9 nodes are available: 8 Insufficient cpu, 1 node(s) had untolerated taint {a.b/c: }",
		},
	} {
		all := make([]corev1.Pod, len(c.pods))
		for i, document := range c.pods {
			if err := yaml.UnmarshalStrict([]byte(document), &all[i]); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}

		got := problemOf(all)
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}

		if cause := text.Cause(got); !strings.HasSuffix(got, cause) || (cause == "") != (got == "") {
			t.Errorf("%s: text.Cause finds %q in %q", name, cause, got)
		}
	}
}

func TestTheMessageNamesTheCauseInAnotherObject(t *testing.T) {
	id := func(kind string) (id manifest.ID) {
		id.Kind = kind
		id.Name = "metrics"

		return id
	}

	got := summarize([]finding{
		{id: id("APIService"), Verdict: Verdict{addons.HealthDegraded, "is unavailable"}},
		{id: id("Deployment"), Verdict: Verdict{addons.HealthProgressing, "is not ready"}, podProblem: new("container web fails its readiness probe")},
	}, func(finding) string { return "" })

	if want := "APIService metrics: is unavailable; Deployment metrics: container web fails its readiness probe"; got.Message != want {
		t.Errorf("message = %q, want %q", got.Message, want)
	}
}

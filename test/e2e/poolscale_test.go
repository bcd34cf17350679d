//go:build verify

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"go.temporal.io/api/workflowservice/v1"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/historytest"
)

// checkPoolEdit edits every field that must not replace an instance.
func (s *stack) checkPoolEdit() {
	const identity = "{.metadata.uid}/{.status.providerID}/{.status.instances[*].incarnation}"
	before := s.members("demo", identity)
	s.patchPoolTemplate(`{"maxLeases": 50, "rotating": true, "attributes": {"tier": "a", "region": null}, "healthCheck": {"interval": "20s"}}`)
	s.awaitPool("demo", "Ready ready=3 updated=3 draining=0")
	s.kubectl("wait", "proxies", "-l", "crawl.example.com/pool=demo", "--for=jsonpath={.status.observedGeneration}=2", "--timeout=3m")
	if after := s.members("demo", identity); !slices.Equal(before, after) {
		s.t.Errorf("the edit changed the instances from %v to %v", before, after)
	}
	specs := s.members("demo", "{.spec.maxLeases},{.spec.rotating},{.spec.attributes},{.spec.healthCheck.interval}")
	if want := `50,true,{"pool":"demo","tier":"a"},20s`; !slices.Equal(specs, []string{want, want, want}) {
		s.t.Errorf("members have %v, want %s", specs, want)
	}
}

func (s *stack) checkPoolAutoscale() {
	s.apply("deploy/examples/pool.yaml", "name: demo", "name: auto", "region: local", "region: auto", "maxLeases: 100", "maxLeases: 1",
		"replicas: 3", "autoscale: {max: 2, idleAfter: 3s}")
	s.awaitPool("auto", "Ready ready=0 updated=0 draining=0")
	// The first request does not name the pool, and the second finds it full.
	var leases []string
	for _, selector := range []string{`{"region": "auto"}`, `{"pool": "auto"}`} {
		eventually.Within(s.t, "a lease for "+selector, poolTimeout, func() bool {
			var lease struct{ LeaseID string }
			granted := s.call(http.MethodPost, "/v1/leases", `{"selector": `+selector+`, "waitSeconds": 2}`, &lease) == http.StatusCreated
			if granted {
				leases = append(leases, lease.LeaseID)
			}
			return granted
		})
	}
	s.awaitPool("auto", "Ready ready=2 updated=2 draining=0")
	for _, lease := range leases {
		s.release(lease)
	}
	s.awaitPool("auto", "Ready ready=0 updated=0 draining=0")

	// The site bans the only member, so the pool grows although it has no active lease.
	for range 2 {
		var lease struct{ LeaseID string }
		eventually.Within(s.t, "a member that the site has not banned", poolTimeout, func() bool {
			return s.call(http.MethodPost, "/v1/leases", `{"selector": {"pool": "auto"}, "target": "shop.test"}`, &lease) == http.StatusCreated
		})
		s.fairlead("lease", "report", lease.LeaseID, "banned")
		s.release(lease.LeaseID)
	}
	s.awaitPool("auto", "Ready ready=0 updated=0 draining=0")
}

// awaitRun waits for a run of workflowType whose history summaries, as shown in the Temporal UI, contain all of
// parts.
func (s *stack) awaitRun(workflowType string, parts ...string) {
	temporal := s.temporal()
	eventually.Sees(s.t, fmt.Sprintf("one run says %q", parts), poolTimeout, func() (bool, string) {
		runs, err := temporal.ListWorkflow(s.t.Context(), &workflowservice.ListWorkflowExecutionsRequest{Query: "WorkflowType = '" + workflowType + "'"})
		var all string
		for _, run := range runs.GetExecutions() {
			h, _ := historytest.Read(s.t.Context(), temporal, run.GetExecution().GetWorkflowId(), run.GetExecution().GetRunId())
			summaries := strings.Join(historytest.Summaries(h), "\n")
			if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(summaries, part) }) {
				s.t.Log("summaries of the run:\n" + summaries)
				return true, ""
			}
			all += summaries + "\n\n"
		}
		return false, fmt.Sprint(all, err)
	})
}

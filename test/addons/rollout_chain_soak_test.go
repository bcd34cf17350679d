//go:build soak

package addons_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/converter"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// TestSoakHoldStaysInOneRun reads the history that the Temporal UI shows.
func TestSoakHoldStaysInOneRun(t *testing.T) {
	parallelUnlessLong(t)

	p := newPipeline(t, time.Second, time.Second, "24h")
	p.define("shop", "60s", "staging", "production")
	p.setTag("shop", "one")
	p.commit()
	p.production.awaitTag("shop", "one")

	p.production.patchGitSync(`{"soak":"1h"}`)
	p.setTag("shop", "two")
	p.commit()
	held := p.production.awaitHold("shop", "is soaking in staging")
	temporal, id := p.production.temporal(), wire.AddonID(wire.AddonRef{Name: held.Name, UID: string(held.UID)})
	run, before := p.production.awaitPolls(temporal, id, 3)

	sameRun, after := p.production.awaitPolls(temporal, id, 4)
	if sameRun != run || after != before {
		t.Errorf("polling took run %s with %d events to run %s with %d", run, before, sameRun, after)
	}

	p.production.patchGitSync(`{"soak":"1s"}`)
	p.production.awaitTag("shop", "two")
	steps := p.production.scheduledSteps(temporal, id, run)
	t.Logf("the run scheduled:\n%s", strings.Join(steps, "\n"))
	waited := slices.IndexFunc(steps, func(step string) bool {
		return strings.HasPrefix(step, wire.ActivityAddonHold) && strings.Contains(step, "is soaking in staging")
	})
	applied := slices.IndexFunc(steps, func(step string) bool { return strings.HasPrefix(step, wire.ActivityAddonApply) })
	if waited < 0 || applied < waited {
		t.Errorf("the wait is step %d and the apply is step %d; want both, in that order", waited, applied)
	}
}

// TestSoakVersionRangeThroughThreeStages publishes chart versions to a range that three chained clusters share.
func TestSoakVersionRangeThroughThreeStages(t *testing.T) {
	parallelUnlessLong(t)

	p := newPipeline(t, 3*time.Second, time.Second, "5s")
	edge := p.addFollower("edge")
	charts := t.TempDir()
	server := httptest.NewServer(http.FileServer(http.Dir(charts)))
	t.Cleanup(server.Close)
	publish := func(version, tag string) {
		p.write("chart/values.yaml", "tag: %s\n", tag)
		p.staging.run("helm", "package", p.repo+"/chart", "--version", version, "--destination", charts)
		p.staging.run("helm", "repo", "index", charts)
	}
	refresh := func() {
		p.staging.kubectl("annotate", "--overwrite", "radd", "shop", addons.AnnotationRefresh+"="+time.Now().Format(time.RFC3339Nano))
	}

	publish("1.0.0", "one")
	for _, cluster := range []string{"staging", "production", "edge"} {
		p.write(cluster+"/shop.yaml", `name: shop
namespace: default
helm: {repo: %q, chart: staged, version: 1.x}
test: true
remediation: {rollback: true, timeout: 60s}
`, server.URL)
	}
	p.commit()
	edge.awaitTag("shop", "one")

	publish("1.1.0", failTag)
	refresh()
	p.staging.awaitAddon("shop", "1.1.0 is rolled back", func(s *addons.AddonStatus) bool { return s.Rollback != nil && s.Sync == nil })

	publish("1.2.0", "two")
	refresh()
	edge.awaitTag("shop", "two")
	p.checkSoaked("shop")
	(&pipeline{T: t, staging: p.production, production: edge, soak: p.soak}).checkSoaked("shop")
}

// addFollower adds a cluster that reads the given folder and follows production.
func (p *pipeline) addFollower(folder string) *stage {
	s := newStage(p.T, localtest.Fairlead(p), "24h")
	p.write(folder+"/README", "")
	p.commit()
	token := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "read"}, StringData: map[string]string{"token": readToken}}
	s.must(s.client.Create(p.Context(), token))
	s.must(s.client.Create(p.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: addons.GitSyncSpec{
		Repo: p.repo, Path: folder, Interval: &metav1.Duration{Duration: time.Second}, Soak: p.soak.String(),
		Follow: []addons.FollowedCluster{{Name: "production", URL: p.production.apiURL, TokenSecretRef: &addons.SecretRef{Name: token.Name}}},
	}}))
	return s
}

func (s *stage) temporal() temporalclient.Client {
	flag := func(name string) string { return s.flags[slices.Index(s.flags, name)+1] }
	return localtest.DialTemporal(s, flag("--temporal-address"), flag("--temporal-namespace"))
}

// awaitPolls waits until a workflow has sent n heartbeats from the first attempt of its hold, and returns its run and the length of its history.
func (s *stage) awaitPolls(temporal temporalclient.Client, id string, n int) (run string, events int64) {
	heartbeats := map[time.Time]bool{}

	eventually.Within(s, "the hold is polled", timeout, func() bool {
		described, err := temporal.DescribeWorkflow(s.Context(), id, "")
		s.must(err)
		info := described.RawResponse.GetWorkflowExecutionInfo()
		run, events = info.GetExecution().GetRunId(), info.GetHistoryLength()
		for _, pending := range described.RawResponse.GetPendingActivities() {
			if pending.GetActivityType().GetName() == wire.ActivityAddonHold && pending.GetAttempt() == 1 {
				heartbeats[pending.GetLastHeartbeatTime().AsTime()] = true
			}
		}

		return len(heartbeats) >= n
	})
	return run, events
}

// scheduledSteps returns the name and summary of each activity that a run and its operations scheduled.
func (s *stage) scheduledSteps(temporal temporalclient.Client, id, run string) (steps []string) {
	history := temporal.GetWorkflowHistory(s.Context(), id, run, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	for history.HasNext() {
		event, err := history.Next()
		s.must(err)
		scheduled := event.GetActivityTaskScheduledEventAttributes()
		if scheduled != nil {
			summary := converter.GetDefaultDataConverter().ToString(event.GetUserMetadata().GetSummary())
			steps = append(steps, scheduled.GetActivityType().GetName()+" "+summary)
		}

		if child := event.GetChildWorkflowExecutionStartedEventAttributes().GetWorkflowExecution(); child != nil {
			steps = append(steps, s.scheduledSteps(temporal, child.GetWorkflowId(), child.GetRunId())...)
		}
	}
	return steps
}

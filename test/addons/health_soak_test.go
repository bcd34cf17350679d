//go:build soak

package addons_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// scaledApp is a StatefulSet, because a stage writes the status of every Deployment itself.
const scaledApp = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "registry.example/web:%s"}]}}}}`

// TestSoakScalingAndOutageDuringASoak scales staging throughout one soak, and takes it down briefly in the next.
func TestSoakScalingAndOutageDuringASoak(t *testing.T) {
	parallelUnlessLong(t)

	const soak = 30 * time.Second

	p := newPipeline(t, soak, 2*time.Second, "2s")
	notified := p.staging.receiveNotifications()

	for _, cluster := range []string{"staging", "production"} {
		p.write(cluster+"/shop.yaml", "{name: shop, namespace: default, git: {path: app}}")
	}

	// Each new pod is unready for two of staging's sweeps.
	soaking := p.rollOutInStaging("v1")
	events := p.staging.historyOf(soaking)

	for replicas := 11; p.production.setImage() == ""; replicas++ {
		if replicas > 30 {
			t.Fatalf("production still waits after three soaks")
		}

		p.staging.scaleSet(replicas, replicas-1)
		time.Sleep(4 * time.Second)
		p.staging.scaleSet(replicas, replicas)
		time.Sleep(500 * time.Millisecond)
	}

	t.Logf("the change arrived %s after the start of a soak of %s", time.Since(soaking.Status.CurrentRelease().HealthySince.Time), soak)

	if now := p.staging.historyOf(soaking); now != events || len(notified) > 0 {
		t.Errorf("scaling caused %d notifications and moved the history from %s to %s, want neither", len(notified), events, now)
	}

	p.production.scaleSet(1, 1)
	p.rollOutInStaging("v2")
	time.Sleep(soak / 2)

	failed := time.Now()

	p.staging.scaleSet(10, 0)
	p.staging.awaitAddon("shop", "Degraded", func(s *addons.AddonStatus) bool { return s.Health.Status == addons.HealthDegraded })
	shown := time.Since(failed)

	eventually.Within(t, "a notification", 15*time.Second, func() bool { return len(notified) > 0 })
	t.Logf("the outage showed after %s, and notified after %s", shown, time.Since(failed))

	if got := <-notified; got != "addon-unhealthy" {
		t.Errorf("notification = %s, want addon-unhealthy", got)
	}

	recovered := time.Now()

	p.staging.scaleSet(10, 10)

	// A recovery does not end a failure, so the change needs an approval.
	p.production.awaitHold("shop", "failed in staging, although it is healthy there now")

	// The record of the recovery has whole seconds.
	if waited := time.Since(recovered.Truncate(time.Second)); waited < soak {
		t.Errorf("production asked %s after the outage, want a whole soak of %s", waited, soak)
	}

	if image := p.production.setImage(); image != "registry.example/web:v1" {
		t.Errorf("production runs %s, want v1", image)
	}
}

// rollOutInStaging commits a tag, and returns staging's Addon once all of its 10 pods are ready.
func (p *pipeline) rollOutInStaging(tag string) *addons.Addon {
	p.write("app/web.yaml", scaledApp, tag)
	p.commit()
	eventually.Within(p, "staging runs "+tag, timeout, func() bool { return p.staging.setImage() == "registry.example/web:"+tag })
	p.staging.awaitAddon("shop", "applied", func(s *addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced && !s.Ready() })

	p.staging.scaleSet(10, 10)
	p.staging.awaitAddon("shop", "its operation has ended", isConfirmedHealthy)
	time.Sleep(3 * time.Second) // the workflow continues as new after it has written the status

	return p.staging.awaitAddon("shop", "Ready", (*addons.AddonStatus).Ready)
}

// isConfirmedHealthy reports whether an add-on is Ready, and its release has passed the second check.
func isConfirmedHealthy(s *addons.AddonStatus) bool {
	return s.Ready() && s.ReleaseHealth != nil && s.ReleaseHealth.Result == addons.ReleaseHealthy
}

// setImage returns the image of scaledApp, or "" if it does not exist.
func (s *stage) setImage() string {
	var set appsv1.StatefulSet

	s.must(client.IgnoreNotFound(s.client.Get(s.Context(), client.ObjectKey{Namespace: "default", Name: "web"}, &set)))

	if set.Name == "" {
		return ""
	}

	return set.Spec.Template.Spec.Containers[0].Image
}

// scaleSet stands in for an autoscaler and the StatefulSet controller.
func (s *stage) scaleSet(replicas, ready int) {
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}}
	s.must(s.client.Patch(s.Context(), set, mergePatch(`{"spec":{"replicas":%d}}`, replicas), client.FieldOwner("autoscaler")))
	s.must(s.client.Status().Patch(s.Context(), set, mergePatch(
		`{"status":{"observedGeneration":%d,"replicas":%d,"currentReplicas":%[2]d,"updatedReplicas":%[2]d,"readyReplicas":%d}}`, set.Generation, replicas, ready)))
}

// historyOf identifies the last event of an add-on's workflow.
func (s *stage) historyOf(a *addons.Addon) string {
	flag := func(name string) string { return s.flags[slices.Index(s.flags, name)+1] }
	temporal := localtest.DialTemporal(s, flag("--temporal-address"), flag("--temporal-namespace"))

	described, err := temporal.DescribeWorkflow(s.Context(), wire.AddonID(wire.AddonRef{Name: a.Name, UID: string(a.UID)}), "")
	s.must(err)

	info := described.RawResponse.GetWorkflowExecutionInfo()

	return fmt.Sprintf("event %d of run %s", info.GetHistoryLength(), info.GetExecution().GetRunId())
}

// receiveNotifications restarts the starter with a receiver, and returns the types of the notifications.
func (s *stage) receiveNotifications() chan string {
	received := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var n struct{ Type string }
		if err := json.NewDecoder(r.Body).Decode(&n); err != nil {
			s.Error(err)
		}

		received <- n.Type
	}))
	s.Cleanup(receiver.Close)

	s.must(s.client.Create(s.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "ops"},
		StringData: map[string]string{"url": receiver.URL, "signingKey": "whsec_" + encoded("a key of at least 24 bytes")},
	}))

	s.kill("starter")
	s.arguments["starter"] = append(s.arguments["starter"], "--notify", "ops")
	s.launch("starter")

	return received
}

//go:build verify

package addons_test

import (
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// followsHealth scales a release, and then takes it down. No sweep runs, so only the watches find the outage.
func followsHealth(o operator) {
	o.install(o.repository("autoscaled"))
	o.setPods("web", 10, 9)
	o.wantEqual("health during the rollout", string(o.refresh(addons.PhaseSynced).Health.Status), "Progressing")

	o.setPods("web", 10, 10)
	rolledOut := o.awaitHealth(addons.HealthHealthy)

	o.setPods("web", 11, 10)
	scaling := o.refresh(addons.PhaseSynced)
	o.wantEqual("health while scaling", string(scaling.Health.Status), "Healthy")
	o.wantEqual("the start of the soak", fmt.Sprint(scaling.CurrentRelease().HealthySince), fmt.Sprint(rolledOut.CurrentRelease().HealthySince))

	o.setPods("web", 11, 0)
	down := o.awaitHealth(addons.HealthDegraded)

	if since := down.CurrentRelease().HealthySince; since != nil {
		o.Errorf("healthySince = %s during an outage, want none", since)
	}

	list, err := o.try("list")
	o.must(err)
	o.contains(list, o.name+"/web: 0 of 11 replicas are ready")

	o.setPods("web", 11, 11)
	o.awaitTimeline(api.ActionHealth, "Succeeded Healthy|Failed Degraded: Deployment "+o.name+"/web: 0 of 11 replicas are ready|Succeeded Healthy")
}

// reportsAndRemovesAdditions adds fields with kubectl, first without removeKubectlFields and then with it.
func reportsAndRemovesAdditions(o operator) {
	const (
		debug   = `.spec.template.spec.containers[name="web"].env[name="DEBUG"]`
		aliases = `{"spec":{"template":{"spec":{"hostAliases":[{"ip":"192.0.2.1","hostnames":["db"]}]}}}}`
	)

	podSpec := func() string { return o.field("Deployment.v1.apps", "web", "spec", "template", "spec") }
	o.install(o.repository("autoscaled"))
	rendered := podSpec()

	o.kubectl("set", "env", "deploy/web", "DEBUG=1")
	o.awaitTimeline(api.ActionWarning, "added with kubectl and not in the source: "+debug)
	o.contains(podSpec(), "DEBUG")

	o.kubectl("set", "env", "deploy/web", "DEBUG-")
	o.await("the warning ends", func(s addons.AddonStatus) bool { return s.Warning == "" })

	// The setting removes an earlier addition.
	o.kubectl("set", "env", "deploy/web", "DEBUG=1")
	o.edit(`{"spec":{"removeKubectlFields":true,"ignoreDifferences":[{"group":"apps","kind":"Deployment","jsonPointers":["/spec/minReadySeconds"]}]}}`, addons.PhaseSynced)
	o.wantEqual("the pod's spec", podSpec(), rendered)

	// It retains replicas, ignored fields, a restart, a protection from deletion, and the fields of controllers.
	o.kubectl("patch", "deploy/web", "-p", `{"spec":{"replicas":3,"minReadySeconds":5},"metadata":{"annotations":{"helm.sh/resource-policy":"keep"}}}`)
	o.kubectl("rollout", "restart", "deploy/web")
	o.tamper(&appsv1.Deployment{}, "web", `[{"op":"add","path":"/metadata/labels/theirs","value":"a"}]`)

	retained := func() string {
		return o.field("Deployment.v1.apps", "web", "spec") + o.field("Deployment.v1.apps", "web", "metadata", "labels") +
			o.field("Deployment.v1.apps", "web", "metadata", "annotations")
	}
	want := retained()

	o.kubectl("patch", "deploy/web", "-p", aliases)
	o.awaitTimeline(api.ActionHeal, ".hostAliases")
	o.wantEqual("the Deployment", retained(), want)
}

// setPods stands in for an autoscaler and the Deployment controller.
func (e env) setPods(name string, replicas, ready int) {
	e.Helper()

	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: name}}
	e.must(e.client.Patch(e.Context(), d, mergePatch(`{"spec":{"replicas":%d}}`, replicas), client.FieldOwner("autoscaler")))

	available := metav1.ConditionTrue
	if ready == 0 {
		available = metav1.ConditionFalse
	}

	e.must(e.client.Status().Patch(e.Context(), d, mergePatch(`{"status":{"observedGeneration":%d,
		"replicas":%d,"updatedReplicas":%[2]d,"readyReplicas":%d,"availableReplicas":%[3]d,"conditions":[
		{"type":"Available","status":%q},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}}`, d.Generation, replicas, ready, available)))
}

func (e env) awaitHealth(want addons.HealthStatus) addons.AddonStatus {
	e.Helper()
	return e.await("the health is "+string(want), func(s addons.AddonStatus) bool { return s.Health != nil && s.Health.Status == want })
}

func (o operator) awaitTimeline(action, want string) {
	o.Helper()

	entries := o.timeline(action)
	eventually.Sees(o, "the timeline has "+want, timeout, func() (bool, string) {
		got := entries()
		return strings.Contains(got, want), got
	})
}

//go:build soak

package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/workload"
)

const (
	shopNodes = 4
	shopSteps = 40
)

// shop is a namespace whose workloads Kubernetes' own controllers manage. The test plays the kubelet.
type shop struct {
	*healthWorld

	apps []*shopApp
	// states has what the kubelet last reported for each pod.
	states map[types.UID]workload.State
	// born has the step in which each pod started, and configured the first step with the present ConfigMap.
	born             map[types.UID]int
	step, configured int
}

// shopApp is a workload, and the spec that the test gave it.
type shopApp struct {
	health.Owned

	version  string
	replicas int
}

func (a *shopApp) image() string { return a.Name + ":" + a.version }

// startWorkloadControllers starts a separate cluster, because the other tests write their workloads' statuses.
func startWorkloadControllers(t *testing.T) *rest.Config {
	w := &healthWorld{t: t}
	dir := t.TempDir()

	group, err := child.NewGroup(dir)
	w.must(err)
	t.Cleanup(func() { w.must(group.Stop(context.Background())) })

	plane, err := testcluster.Start(t.Context(), group, dir, localtest.Dir(t))
	w.must(err)
	w.must(plane.StartControllers("deployment", "replicaset", "statefulset", "daemonset"))

	config := rest.CopyConfig(plane.Config)
	config.QPS = -1
	w.Client = localtest.Client(t, config)

	for i := range shopNodes {
		w.must(w.Create(t.Context(), shopNode(i)))
	}

	return config
}

func shopNode(i int) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("node-", i)}}
}

func newShop(t *testing.T, config *rest.Config) *shop {
	c := localtest.Client(t, config)
	w := &healthWorld{Client: c, t: t, config: config, namespace: localtest.Namespace(t, c, "shop")}
	s := &shop{healthWorld: w, states: map[types.UID]workload.State{}, born: map[types.UID]int{}}

	s.createYAML("{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}")
	s.createYAML(settings)

	for _, id := range []string{"Deployment/web", "Deployment/web-api", "StatefulSet/db", "DaemonSet/agent"} {
		kind, name, _ := strings.Cut(id, "/")
		a := &shopApp{version: "v1", Owned: s.createYAML(fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, spec: {
  selector: {matchLabels: {app: shop}}, template: {metadata: {labels: {app: shop}}, spec: {nodeSelector: {%s: "true"}, tolerations: [{operator: Exists}],
    terminationGracePeriodSeconds: 0, containers: [{name: main, image: "%[2]s:v1", envFrom: [{configMapRef: {name: settings}}]}]}}}}`, kind, name, s.namespace))}

		s.scale(a, 2)
		s.apps = append(s.apps, a)
	}

	return s
}

// scale sets the replicas of a workload, or the number of nodes that a DaemonSet selects.
func (s *shop) scale(a *shopApp, replicas int) {
	a.replicas = replicas

	if a.Kind != "DaemonSet" {
		s.patch(s.live(a), `{"spec":{"replicas":%d}}`, replicas)
		return
	}

	for i := range shopNodes {
		s.patch(shopNode(i), `{"metadata":{"labels":{%q:"%t"}}}`, s.namespace, i < replicas)
	}
}

func (s *shop) patch(o client.Object, format string, args ...any) {
	s.must(s.Patch(s.t.Context(), o, client.RawPatch(types.StrategicMergePatchType, fmt.Appendf(nil, format, args...))))
}

func (s *shop) live(a *shopApp) *unstructured.Unstructured {
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(a.WithVersion("v1"))
	s.must(s.Get(s.t.Context(), client.ObjectKey{Namespace: a.Namespace, Name: a.Name}, live))

	return live
}

func (s *shop) podsOf(a *shopApp) []corev1.Pod {
	var all corev1.PodList

	s.must(s.List(s.t.Context(), &all, client.InNamespace(s.namespace)))

	return slices.DeleteFunc(all.Items, func(p corev1.Pod) bool { return !strings.HasPrefix(p.Spec.Containers[0].Image, a.Name+":") })
}

// runKubelet starts the new pods of a workload. Their version says how they behave.
func (s *shop) runKubelet(a *shopApp) {
	for _, p := range s.podsOf(a) {
		if _, started := s.states[p.UID]; started {
			continue
		}

		s.born[p.UID] = s.step

		if a.Kind == "DaemonSet" && p.Spec.NodeName == "" {
			s.bind(&p)
		}

		switch p.Spec.Containers[0].Image {
		case a.Name + ":crashes":
			s.report(&p, workload.Failing)
		case a.Name + ":hangs":
			s.report(&p, workload.Starting)
		default:
			s.report(&p, workload.Serving)
		}
	}
}

// bind schedules a DaemonSet's pod, and reads it again. Its controller overlooks a change to the node of an unbound pod.
func (s *shop) bind(p *corev1.Pod) {
	node := p.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchFields[0].Values[0]
	binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: p.Name}, Target: corev1.ObjectReference{Name: node}}

	if err := s.SubResource("binding").Create(s.t.Context(), p, binding); !apierrors.IsConflict(err) { // a conflict means that it is being deleted
		s.must(client.IgnoreNotFound(err))
	}

	s.must(client.IgnoreNotFound(s.Get(s.t.Context(), client.ObjectKeyFromObject(p), p)))
}

// report writes a pod's status, unless its controller has just deleted or changed it.
func (s *shop) report(p *corev1.Pod, state workload.State) {
	p.Status = decode[corev1.PodStatus](s.t, map[workload.State]string{
		workload.Starting: "phase: Pending",
		workload.Serving:  "phase: Running\n" + isReady,
		workload.Failing:  "{phase: Running, containerStatuses: [{name: main, restartCount: 4, state: {waiting: {reason: CrashLoopBackOff}}}]}",
		workload.Evicted:  "{phase: Failed, reason: Evicted}",
	}[state])

	if err := s.Status().Update(s.t.Context(), p); !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		s.must(err)
		s.states[p.UID] = state
	}
}

// isReported reports whether the controller has acted on the spec, and its status counts the pods in want.
func (s *shop) isReported(a *shopApp, live *unstructured.Unstructured, want judgement) bool {
	count := func(field string) int { return status.GetIntField(live.Object, ".status."+field, 0) }
	serving := len(want.All[workload.Serving])
	counted := countActive(want.All)

	// The other controllers count an evicted pod until they delete it.
	if a.Kind != "Deployment" {
		counted += len(want.All[workload.Evicted])
	}

	switch {
	case int64(count("observedGeneration")) != live.GetGeneration(),
		count("readyReplicas")+count("numberReady") != serving,
		count("replicas")+count("currentNumberScheduled") != counted,
		countActive(want.All) == serving && serving < a.replicas: // the next pod is about to be created
		return false
	case a.Kind == "DaemonSet":
		return count("desiredNumberScheduled") == a.replicas
	case a.Kind == "StatefulSet":
		return true
	}

	var all appsv1.ReplicaSetList

	s.must(s.List(s.t.Context(), &all, client.InNamespace(s.namespace)))

	return slices.ContainsFunc(all.Items, func(r appsv1.ReplicaSet) bool { return r.Spec.Template.Spec.Containers[0].Image == a.image() })
}

// stepClock reads the cluster as if the test had begun at start, and each step had taken a second. The test therefore
// need not wait for the pods' grace periods.
type stepClock struct {
	shop  *shop
	start time.Time
}

func (c stepClock) at(step int) metav1.Time {
	return metav1.NewTime(c.start.Add(time.Duration(step) * time.Second))
}

func (c stepClock) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	err := c.shop.Get(ctx, key, o, options...)

	if key.Name == "settings" {
		o.SetCreationTimestamp(c.at(c.shop.configured))
	}

	return err
}

func (c stepClock) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := c.shop.List(ctx, list, options...)

	if pods, ok := list.(*corev1.PodList); ok {
		for i, p := range pods.Items {
			pods.Items[i].CreationTimestamp = c.at(c.shop.born[p.UID])
		}
	}

	return err
}

//go:build verify

package syncs_test

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// observe records a change, and checks the promises that hold at every moment.
func (r *run) observe(o client.Object, deleted bool) {
	switch o := o.(type) {
	case *addons.Addon:
		r.gone = deleted
		r.observeAddon(o)
	case *corev1.Pod:
		r.observePod(o, deleted)
	case *corev1.Secret:
		r.observePassword(string(o.Data["password"]))
	case *appsv1.Deployment:
		r.observeWrite(o, deleted)
		r.observeDeployment(o)
	case *corev1.ConfigMap:
		r.observeWrite(o, deleted)

		if deleted && strings.HasPrefix(o.Name, "config") && !r.uninstalled {
			r.checkUnused(o)
		}
	case *unstructured.Unstructured:
		r.spawn(func() { r.runOperator(o) })
	case *networkingv1.Ingress:
		r.observeWrite(o, deleted)

		if len(o.Status.LoadBalancer.Ingress) == 0 {
			r.spawn(func() {
				r.setStatus(o.DeepCopy(), fields{"loadBalancer": fields{"ingress": []fields{{"ip": "192.0.2.1"}}}})
			})
		}
	}
}

func (r *run) observeAddon(a *addons.Addon) {
	before := r.addon
	r.addon = a
	status := a.Status

	if describe(a) != describe(before) {
		r.logf("  %s", describe(a))
		r.anyActive.Store(new(time.Now()))
	}

	if waitsForHealth(a) {
		r.healthyBy = status.Sync.HealthyBy.Time
	}

	r.sourceShown = r.hasShownSource()
	r.observeHealthCheck(before.Status, status)

	synced := status.Phase == addons.PhaseSynced && status.ObservedGeneration == a.Generation
	if synced && !r.tracksBranch && status.Revision != "app-"+a.Spec.Source.Helm.Version {
		r.report("synced-too-early", "the generation of %s is Synced at %s", a.Spec.Source.Helm.Version, status.Revision)
	}

	mayFail := r.missesDeadline() || r.hookFails || len(r.refused) > 0
	if status.Rollback != nil && !mayFail {
		r.report("needless-rollback", "%s", status.Rollback.Reason)
	}

	if status.NextTry != nil && !status.NextTry.Equal(before.Status.NextTry) {
		r.spawn(r.skipRetryDelay)
	}

	r.reachWaits()
}

// reachWaits fires the events of the stages that only the status shows.
func (r *run) reachWaits() {
	reached := map[stage]bool{
		healthWait: waitsForHealth(r.addon),
		crashLoop:  waitsForHealth(r.addon) && r.crashed,
		retryWait:  r.addon.Status.NextTry != nil,
		undecided:  r.addon.Status.NextTry != nil && strings.Contains(r.addon.Status.Message, "may still succeed"),
	}

	for _, e := range r.due {
		if reached[e.at] {
			r.inBackground(func() { r.reachWait(e.at) })
		}
	}
}

func (r *run) reachWait(at stage) {
	r.inHealthWait++
	defer func() { r.inHealthWait-- }()

	if r.reach(at, r.defined) && at == healthWait && !r.uninstalled {
		r.awaitSourceShown()
	}
}

// prolongsHealthWait reports whether the health wait of version 2 has events that are due, or not yet in the status.
func (r *run) prolongsHealthWait() bool {
	due := slices.ContainsFunc(r.due, func(e event) bool { return e.at == healthWait })
	return r.inHealthWait > 0 || (due && r.defined == 2)
}

func (r *run) observePassword(password string) {
	changed := r.password != "" && password != r.password
	if changed && r.installed() {
		r.report("secret-changed", "the password changed after a pod had started with it")
	}

	r.password = password
}

// installed reports whether the install may no longer be repeated. A failed install stays an install.
func (r *run) installed() bool {
	failed := r.install && len(r.refused) > 0
	return len(r.served) > 0 && !failed
}

func (r *run) observeWrite(o client.Object, deleted bool) {
	name := o.GetName()
	if deleted {
		r.logf("%s is deleted", name)
		delete(r.objects, name)

		return
	}

	version := versionOf(o)
	if r.objects[name] == version {
		return
	}

	r.logf("%s is v%d", name, version)
	r.objects[name] = version
	r.checkApproved(name, version)
}

func (r *run) observeDeployment(d *appsv1.Deployment) {
	version := versionOf(d)
	complete := d.Status.ObservedGeneration == d.Generation && d.Status.Replicas == 1 && d.Status.UpdatedReplicas == 1 && d.Status.AvailableReplicas == 1

	if complete {
		r.rolledOut[version] = time.Now()
	}

	if version == r.running() {
		return
	}

	if r.runsHooks() && len(r.deployed) > 0 && !r.ranHook(version, preInstall, preUpgrade, preRollback) {
		r.report("pre-hook-skipped", "v%d was deployed before a pre hook of it had finished", version)
	}

	for h := range r.working {
		if r.writtenBefore(h.pod, d) && !r.skipsHooks {
			r.report("write-during-hook", "v%d was deployed while %s worked", version, h)
		}
	}

	r.deployed = append(r.deployed, version)
	r.deployedAt = time.Now()
}

func (r *run) checkHookStart(h hook) {
	r.checkApproved(string(h.stage), h.version)

	for other := range r.working {
		r.report("hook-overlap", "%s started while %s worked", h, other)
	}

	switch {
	case !r.mayNotRepeat[h], r.refused[h.version]:
	case r.spareRuns[h] > 0:
		r.spareRuns[h]--
	default:
		r.report("hook-twice", "%s ran again", h)
	}

	if h.stage == preInstall && r.installed() {
		r.report("install-again", "%s ran although a pod had served", h)
	}

	r.mayNotRepeat[h] = true

	// Each upgrade may need a rollback of its own.
	if h.stage == preUpgrade {
		for version := range lastVersion {
			delete(r.mayNotRepeat, hook{preRollback, version})
		}
	}
}

func (r *run) checkApproved(what string, version int) {
	if r.manual && !r.approved[version] {
		r.report("unapproved", "%s v%d", what, version)
	}
}

// checkUnused looks for a pod that was ready before the deletion of its ConfigMap, and still is.
func (r *run) checkUnused(deleted *corev1.ConfigMap) {
	var pods corev1.PodList

	r.check(r.kube.List(r.ctx, &pods, client.InNamespace(r.name), client.MatchingLabels{"app": "web", "version": deleted.Labels["version"]}))

	for _, pod := range pods.Items {
		ready := slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.Ready })
		if ready && pod.DeletionTimestamp == nil && r.writtenBefore(&pod, deleted) {
			r.report("in-use-deleted", "%s was pruned while the serving pod %s used it", deleted.Name, pod.Name)
		}
	}
}

// writtenBefore orders two writes, however late their watches are. All kinds share one etcd, and so its revisions.
func (r *run) writtenBefore(a, b client.Object) bool {
	first, err := strconv.Atoi(a.GetResourceVersion())
	r.check(err)
	second, err := strconv.Atoi(b.GetResourceVersion())
	r.check(err)

	return first < second
}

// running returns the version of the Deployment, or 0 before the install.
func (r *run) running() int {
	if len(r.deployed) == 0 {
		return 0
	}

	return r.deployed[len(r.deployed)-1]
}

func (r *run) ranHook(version int, anyOf ...stage) bool {
	return slices.ContainsFunc(r.finished, func(h hook) bool { return h.version == version && slices.Contains(anyOf, h.stage) })
}

func waitsForHealth(a *addons.Addon) bool {
	return a.Status.Phase == addons.PhaseSyncing && a.Status.Sync != nil && a.Status.Sync.HealthyBy != nil
}

func summaryOf(a *addons.Addon) *addons.Summary { return cmp.Or(a.Status.Summary, &addons.Summary{}) }

func healthOf(a *addons.Addon) addons.HealthStatus {
	return cmp.Or(a.Status.Health, &addons.Health{}).Status
}

func describe(a *addons.Addon) string {
	summary := summaryOf(a)

	return fmt.Sprintf("%s/%s generation=%d running=%s pending=%s waitingFor=%s: %.260s",
		a.Status.Phase, healthOf(a), a.Status.ObservedGeneration, summary.Running, summary.Pending, summary.WaitingFor, a.Status.Message)
}

package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/workload"
	"example.com/fairlead/internal/pkg/text"
)

const maxPods = 50

// describePods describes up to maxPods pods, least healthy first. Messages and image names are passed through
// safe, which masks secrets.
func describePods(all []corev1.Pod, safe func(string) string) []api.Pod {
	pods := make([]api.Pod, len(all))
	for n := range all {
		pods[n] = describePod(&all[n])
	}
	slices.SortStableFunc(pods, func(a, b api.Pod) int { return cmp.Compare(severity(b.Health), severity(a.Health)) })
	pods = pods[:min(len(pods), maxPods)]
	for n := range pods {
		pods[n].Message = safe(pods[n].Message)
		for m, c := range pods[n].Containers {
			pods[n].Containers[m].Image, pods[n].Containers[m].Message = safe(c.Image), safe(c.Message)
		}
	}
	return pods
}

func describePod(p *corev1.Pod) api.Pod {
	out := api.Pod{Name: p.Name, Node: p.Spec.NodeName, Created: p.CreationTimestamp.UTC()}
	statuses := slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
	for n, spec := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		c := api.Container{Name: spec.Name, Image: spec.Image, Init: n < len(p.Spec.InitContainers), State: "Pending"}
		if at := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == spec.Name }); at >= 0 {
			addState(&c, statuses[at])
		}
		out.Containers = append(out.Containers, c)
	}
	status, message := podHealth(p, slices.ContainsFunc(out.Containers, func(c api.Container) bool { return c.Failing }))
	out.Health, out.Message = string(status), message
	return out
}

func addState(c *api.Container, s corev1.ContainerStatus) {
	c.Ready, c.Restarts = s.Ready, int(s.RestartCount)
	switch w := s.State.Waiting; {
	case w != nil:
		c.State, c.Message = w.Reason, w.Message
		c.Failing = w.Reason != "ContainerCreating" && w.Reason != "PodInitializing"
	case s.State.Terminated != nil:
		c.State = cmp.Or(s.State.Terminated.Reason, "Terminated")
	case s.State.Running != nil:
		c.State = "Running"
	}
	if t := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated); t != nil && t.ExitCode != 0 {
		crash := text.Joined(fmt.Sprintf("exited with code %d (%s)", t.ExitCode, cmp.Or(t.Reason, "Error")), t.Message)
		if c.State != "CrashLoopBackOff" && c.Message != "" { // the CrashLoopBackOff message is dropped, because it only gives the restart delay
			crash = c.Message + "; last " + crash
		}
		c.Message, c.Failing = crash, !s.Ready
	}
}

func podHealth(p *corev1.Pod, failing bool) (addons.HealthStatus, string) {
	switch {
	case p.DeletionTimestamp != nil:
		return addons.HealthProgressing, "terminating"
	case failing || p.Status.Phase == corev1.PodFailed:
		return addons.HealthDegraded, text.Joined(p.Status.Reason, p.Status.Message)
	case p.Status.Phase == corev1.PodSucceeded:
		return addons.HealthHealthy, "completed"
	}

	unready := addons.HealthProgressing
	if state := workload.StateOf(p, time.Now()); state == workload.Failing || state == workload.Lost {
		unready = addons.HealthDegraded
	}

	for _, kind := range []corev1.PodConditionType{corev1.PodScheduled, corev1.PodReady} {
		for _, c := range p.Status.Conditions {
			switch {
			case c.Type != kind:
			case c.Status != corev1.ConditionTrue:
				return unready, text.Joined(c.Reason, c.Message)
			case kind == corev1.PodReady:
				return addons.HealthHealthy, ""
			}
		}
	}
	return addons.HealthProgressing, "pending"
}

package hooks

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestPodWithInitContainersGetsTheGraceOfACreation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ago := func(d time.Duration) metav1.Time { return metav1.NewTime(time.Now().Add(-d)) }
		waits := func(reason string) corev1.ContainerState {
			return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
		}
		exited := func(code int32, since time.Duration) corev1.ContainerState {
			return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, FinishedAt: ago(since)}}
		}

		type states = []corev1.ContainerState

		initializing := waits("PodInitializing")
		running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}

		for name, test := range map[string]struct {
			age   time.Duration
			inits states
			main  corev1.ContainerState
			want  bool
		}{
			"a slow pull":                          {time.Second, nil, waits("ContainerCreating"), true},
			"a missing volume":                     {time.Hour, nil, waits("ContainerCreating"), false},
			"a slow pull of an init container":     {time.Second, states{initializing}, initializing, true},
			"a missing volume and init containers": {time.Hour, states{initializing, initializing}, initializing, false},
			"a missing init image":                 {time.Second, states{waits("ErrImagePull")}, initializing, false},
			"a running init container or sidecar":  {time.Hour, states{running, initializing}, initializing, true},
			"between two init containers":          {time.Hour, states{exited(0, time.Second), initializing}, initializing, true},
			"a second one that is never created":   {time.Hour, states{exited(0, 2*time.Minute), initializing}, initializing, false},
			"a failed init container":              {time.Second, states{exited(1, 0), initializing}, initializing, false},
			"a pull after the last init container": {time.Hour, states{exited(0, 2*time.Minute)}, initializing, true},
		} {
			pod := corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: ago(test.age)}}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: test.main}}

			for _, state := range test.inits {
				pod.Status.InitContainerStatuses = append(pod.Status.InitContainerStatuses, corev1.ContainerStatus{State: state})
			}

			if got := mayFinish(pod); got != test.want {
				t.Errorf("%s: mayFinish = %t, want %t", name, got, test.want)
			}
		}
	})
}

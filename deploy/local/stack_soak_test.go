//go:build soak

package local_test

import (
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestSoakObjectsSurviveRestarts(t *testing.T) {
	o := options(t)
	s := start(t, o)
	kept := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "kept"}}
	kept, err := configMaps(t, s).Create(t.Context(), kept, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	survived := func(t *testing.T) {
		again, err := configMaps(t, s).Get(t.Context(), "kept", metav1.GetOptions{})
		if err != nil || again.UID != kept.UID {
			t.Errorf("the object is %v (%v), want UID %s", again, err, kept.UID)
		}
	}
	t.Run("stop and start", func(t *testing.T) {
		stop(t, s)
		checkNothingRuns(t, o.StateDir)
		s = start(t, o)
		survived(t)
	})
	t.Run("kill of etcd and the API server", func(t *testing.T) {
		for _, name := range []string{"etcd", "kube-apiserver"} {
			if err := syscall.Kill(pidOf(t, o.StateDir, name), syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
		}
		<-s.Done()
		stop(t, s)
		s = start(t, o)
		survived(t)
	})
	t.Run("kill of the whole stack", func(t *testing.T) {
		stop(t, s)
		kill := startInSubprocess(t, o)
		kill()
		s = start(t, o)
		survived(t)
	})
	stop(t, s)
}

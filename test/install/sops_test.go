//go:build verify

package install

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestOnlyTheWorkerGetsTheKeyService(t *testing.T) {
	t.Parallel()
	for name, pod := range podTemplates(t, "--values=testdata/production.yaml") {
		if name != "worker" {
			if len(pod.Spec.InitContainers) > 0 {
				t.Errorf("%s has a sidecar", name)
			}
			continue
		}
		worker, sidecar := pod.Spec.Containers[0], pod.Spec.InitContainers[0]
		mounts := func(c corev1.Container, path string) bool {
			return slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == path })
		}
		if !mounts(worker, "/mnt/sops") || !mounts(sidecar, "/mnt/sops") || mounts(worker, "/mnt/pgp") || !mounts(sidecar, "/mnt/pgp") {
			t.Errorf("the worker mounts %v and the sidecar %v, want the socket in both and the keyring in the sidecar", worker.VolumeMounts, sidecar.VolumeMounts)
		}
		if !slices.Contains(worker.Args, "--sops-key-service=unix:///mnt/sops/keyservice.sock") || !slices.Contains(worker.Args, "--sops-key-service-namespaces=a,b") {
			t.Errorf("the worker's arguments are %v, want the key service", worker.Args)
		}
	}
}

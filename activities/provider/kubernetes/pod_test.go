package kubernetes_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/secrets"
)

func TestSettingsOfTheProxyShapeThePod(t *testing.T) {
	b := newBackend(t)
	req := b.request("a")
	req.Spec = crawl.ProxySpec{Port: 8888, Kubernetes: &crawl.KubernetesSettings{
		Image:        "example.com/squid:1",
		NodeSelector: map[string]string{"kind": "egress"},
		Tolerations:  []corev1.Toleration{{Key: "egress", Operator: corev1.TolerationOpExists}},
		Resources:    corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m")}},
	}}
	b.create(req)
	pod := b.pod(req.ID)
	c := pod.Spec.Containers[0]
	if c.Image != "example.com/squid:1" || c.Ports[0].ContainerPort != 8888 || c.ReadinessProbe.TCPSocket.Port.IntValue() != 8888 {
		t.Errorf("the container is %+v", c)
	}
	if diff := cmp.Diff(req.Spec.Kubernetes.NodeSelector, pod.Spec.NodeSelector); diff != "" {
		t.Errorf("node selector (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(req.Spec.Kubernetes.Resources.Requests, c.Resources.Requests); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
	if !strings.Contains(cmp.Diff(nil, pod.Spec.Tolerations), "egress") {
		t.Errorf("the tolerations are %v", pod.Spec.Tolerations)
	}
	if !strings.Contains(pod.Annotations["crawl.example.com/squid.conf"], "http_port 8888\n") {
		t.Errorf("squid.conf is:\n%s", pod.Annotations["crawl.example.com/squid.conf"])
	}
}

func TestPodsPassTheRestrictedSecurityStandard(t *testing.T) {
	b := newBackend(t)
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: b.namespace}}
	patch := client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"restricted"}}}`))
	if err := b.client.Patch(t.Context(), ns, patch); err != nil {
		t.Fatal(err)
	}
	req := b.request("a")
	req.Credentials = &secrets.Credentials{Username: "crawler", Password: "canary"}
	b.create(req)
	if spec := b.pod(req.ID).Spec; *spec.AutomountServiceAccountToken || len(spec.Volumes) != 2 {
		t.Errorf("the pod has volumes %+v", spec.Volumes)
	}
}

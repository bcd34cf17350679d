package kubernetes_test

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/provider/kubernetes"
	"example.com/fairlead/activities/provider/providertest"
	"example.com/fairlead/deploy/local/localtest"
)

func TestProviderSettingsShapeThePod(t *testing.T) {
	b := newBackend(t)
	build := kubernetes.Builder(localtest.ControlPlane(t), providertest.Cluster)
	if _, err := build("squid", []byte(`{"denyDestinations":["10.0.0.1"]}`)); err == nil || !strings.Contains(err.Error(), "kubernetes.denyDestinations") {
		t.Errorf("an invalid CIDR returned %v", err)
	}

	p, err := build("squid", []byte(`{"imagePullSecrets":["registry"],"denyDestinations":["198.51.100.7/24"],"allowDestinations":["172.16.0.0/13"]}`))
	if err != nil {
		t.Fatal(err)
	}
	req := b.request("a")
	if _, err := p.Create(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	pod := b.pod(req.ID)
	if image := pod.Spec.Containers[0].Image; !strings.HasPrefix(image, "docker.io/ubuntu/squid:") {
		t.Errorf("default image = %s", image)
	}
	if diff := cmp.Diff([]corev1.LocalObjectReference{{Name: "registry"}}, pod.Spec.ImagePullSecrets); diff != "" {
		t.Error(diff)
	}

	for _, cidr := range []string{"198.51.100.0/24", "10.0.0.0/8", "172.24.0.0/13", "169.254.0.0/16", "fe80::/10"} {
		if conf := pod.Annotations["crawl.example.com/squid.conf"]; !strings.Contains(conf, " dst "+cidr+"\nhttp_access deny destination") {
			t.Errorf("squid.conf does not deny %s:\n%s", cidr, conf)
		}
	}
}

func TestPodCanBeDrainedUntilDisowned(t *testing.T) {
	b := newBackend(t)
	for kind, proxyNamespace := range map[string]string{"Proxy": b.namespace, "Namespace": "elsewhere"} {
		req := b.request(kind)
		req.Owner.Namespace = proxyNamespace
		b.create(req)
		if owner := metav1.GetControllerOf(b.pod(req.ID)); owner == nil || owner.Kind != kind {
			t.Errorf("controller = %v, want a %s", owner, kind)
		}
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: req.Name + "." + b.namespace}}
		binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: req.Name}, Target: corev1.ObjectReference{Name: node.Name}}
		if err := errors.Join(b.client.Create(t.Context(), node), b.client.SubResource("binding").Create(t.Context(), b.pod(req.ID), binding)); err != nil {
			t.Fatal(err)
		}
		drain := exec.Command(localtest.Program(t, "kubectl"), "--kubeconfig", localtest.Kubeconfig(t, localtest.ControlPlane(t)), "drain", "--dry-run=client", node.Name)
		if out, err := drain.CombinedOutput(); err != nil || !strings.Contains(string(out), "evicting pod "+b.namespace+"/"+req.Name) {
			t.Errorf("kubectl drain: %v\n%s", err, out)
		}
		if err := b.open(providertest.Cluster).Disown(t.Context(), req.ID); err != nil {
			t.Fatal(err)
		}
		if owners := b.pod(req.ID).OwnerReferences; len(owners) > 0 {
			t.Errorf("the disowned pod has owners %v", owners)
		}
	}
}

package addon_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const jobWithTTL = `
apiVersion: batch/v1
kind: Job
metadata: {name: once, namespace: NS}
spec:
  ttlSecondsAfterFinished: 60
  template:
    spec: {restartPolicy: Never, containers: [{name: once, image: "once:1"}]}
`

func TestReplacePolicy(t *testing.T) {
	for policy, blocked := range map[addons.ReplacePolicy]bool{addons.ReplaceNever: true, addons.ReplaceOnApproval: false} {
		t.Run(string(policy), func(t *testing.T) {
			w := newWorld(t, addons.AddonSpec{ReplacePolicy: policy}, jobWithTTL)
			w.syncOnce()
			w.source.manifests = []string{strings.Replace(jobWithTTL, "once:1", "once:2", 1)}
			if p := w.preview(); p.Counts.Replace != 1 || (p.Blocked != "") != blocked {
				t.Errorf("preview %+v", p)
			}
		})
	}
}

func TestIgnoredDifferences(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{IgnoreDifferences: []addons.IgnoredDifference{
		{Kind: "ConfigMap", Name: "a", JSONPointers: []string{"/data/color"}},
	}}, configMap("a", "blue"), configMap("b", "blue"))
	w.syncOnce()
	w.patch(configMap("a", ""), `{"data":{"color":"red"}}`)
	w.patch(configMap("b", ""), `{"data":{"color":"red"}}`)
	if p := w.preview(); p.Summary != "update ConfigMap "+w.ns+"/b" {
		t.Errorf("preview %+v", p)
	}
}

func TestJobDeletedAfterItsTTLIsNotRunAgain(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, jobWithTTL)
	w.syncOnce()
	w.must(w.admin.Delete(t.Context(), w.live(jobWithTTL), client.PropagationPolicy(metav1.DeletePropagationBackground)))
	if p := w.preview(); p.Writes != 0 || p.Health.Status != "Healthy" || p.Inventory != "" {
		t.Errorf("when it is gone, the preview is %+v", p)
	}
	w.source.manifests = []string{strings.Replace(jobWithTTL, "once:1", "once:2", 1)}
	if p := w.preview(); p.Counts.Create != 1 || p.Health.Status != "Healthy" {
		t.Errorf("with other content, the preview is %+v", p)
	}
}

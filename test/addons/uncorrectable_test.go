//go:build verify

package addons_test

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

// namesUncorrectableObject edits a ConfigMap and makes it immutable. No sweep runs, so the drift watch must find the
// edit, and also the remedy.
func namesUncorrectableObject(e env) {
	repo := testutil.NewGitRepo(e, map[string]string{"app/all.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: conf}, data: {v: git}}"})
	e.install(addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Repo: repo.Remote, Path: "app"}}})

	conf := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: "conf"}}
	e.must(e.client.Patch(e.Context(), conf, client.RawPatch(types.MergePatchType, []byte(`{"immutable": true, "data": {"v": "by hand"}}`))))
	e.await("the status names the object", func(s addons.AddonStatus) bool { return s.Uncorrectable == "ConfigMap "+e.name+"/conf (data.v)" })

	e.must(e.client.Delete(e.Context(), conf))
	e.await("the recreated object is no longer named", func(s addons.AddonStatus) bool { return s.Uncorrectable == "" })
}

package proxies_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools"
)

func TestOwnerNamesTheManagingTool(t *testing.T) {
	for metadata, want := range map[string]string{
		`{labels: {rendimiento.ai/addon: egress, app.kubernetes.io/managed-by: Helm}}`:     "the add-on egress",
		`{labels: {kustomize.toolkit.fluxcd.io/name: apps}}`:                               "the Flux Kustomization apps",
		`{annotations: {argocd.argoproj.io/tracking-id: "shop:group/ProxyPool:ns/name"}}`:  "the Argo CD application shop",
		`{managedFields: [{manager: argocd-controller, operation: Update}]}`:               "the tool argocd-controller",
		`{managedFields: [{manager: Terraform, operation: Apply}]}`:                        "the tool Terraform",
		`{ownerReferences: [{kind: Tenant, name: a, controller: true}]}`:                   "the Tenant a",
		`{managedFields: [{manager: kubectl, operation: Apply}]}`:                          "",
		`{managedFields: [{manager: autoscaler, operation: Apply, subresource: "scale"}]}`: "",
	} {
		var pool crawl.ProxyPool
		if err := yaml.UnmarshalStrict([]byte(metadata), &pool.ObjectMeta); err != nil {
			t.Fatal(err)
		}

		if got := pools.Owner(&pool); got != want {
			t.Errorf("%s: owner = %q, want %q", metadata, got, want)
		}
	}
}

func TestOnlyAnImportsOwnSecretIsDeleted(t *testing.T) {
	pool := &crawl.ProxyPool{Spec: crawl.ProxyPoolSpec{List: &crawl.PoolListSource{SecretRef: &crawl.PoolListSecretRef{Key: "list"}}}}
	pool.Name = "v"
	const marked = "annotations: {crawl.example.com/imported-for: v}"
	for text, want := range map[string]bool{
		`{metadata: {` + marked + `}, data: {list: ""}}`:                                                                true,
		`{metadata: {` + marked + `}, data: {list: "", key: ""}}`:                                                       false,
		`{metadata: {` + marked + `, labels: {app.kubernetes.io/managed-by: Helm}}, data: {list: ""}}`:                  false,
		`{metadata: {name: v-list, annotations: {crawl.example.com/imported-for: w}}, data: {list: ""}}`:                false,
		`{metadata: {name: v-list, managedFields: [{manager: fairlead}]}, data: {list: ""}}`:                            true,
		`{metadata: {name: v-list, managedFields: [{manager: fairlead}, {manager: kubectl-create}]}, data: {list: ""}}`: false,
		`{metadata: {name: other, managedFields: [{manager: fairlead}]}, data: {list: ""}}`:                             false,
	} {
		var secret corev1.Secret
		if err := yaml.UnmarshalStrict([]byte(text), &secret); err != nil {
			t.Fatal(err)
		}

		if got := pools.OnlyImported(pool, &secret); got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}

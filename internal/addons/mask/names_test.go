package mask_test

import (
	"testing"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
)

func TestObjectNamesStayReadable(t *testing.T) {
	objects, err := manifest.Parse("test.yaml", []byte(`
{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: shop}, stringData: {user: shop, db: keycloak, password: hunter2hunter2, url: "u:pass@shop/shop"}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: shop, namespace: shop}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: keycloak-web, namespace: keycloak}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: of-hunter2hunter2, namespace: shop}}`))
	if err != nil {
		t.Fatal(err)
	}
	m := mask.ForSet(manifest.Set{Objects: objects}, nil)
	for text, want := range map[string]string{
		"Deployment shop/shop: user shop is unknown":  "Deployment shop/shop: user <secret> is unknown",
		"Deployment.apps keycloak/keycloak-web: down": "Deployment.apps keycloak/keycloak-web: down",
		"ConfigMap shop/of-hunter2hunter2":            "ConfigMap <secret>/of-<secret>",
		"dial u:pass@shop/shop":                       "dial <secret>",
	} {
		if m.Text(text) != want || m.Leaf(text) != want {
			t.Errorf("got %q and %q, want %q", m.Text(text), m.Leaf(text), want)
		}
	}
}

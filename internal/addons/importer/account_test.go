package importer_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
)

func TestFluxServiceAccountsAreCarriedOver(t *testing.T) {
	r := checkOut(t, `-- tenant.yaml --
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: platform, namespace: flux-system}
spec: {url: "https://git.example/platform", secretRef: {name: deploy-key}}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: site, namespace: team-a}
spec: {serviceAccountName: deployer, targetNamespace: web, path: ./site, sourceRef: {kind: GitRepository, name: platform, namespace: flux-system}}
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: charts, namespace: team-a}
spec: {url: "https://charts.example", secretRef: {name: login}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: shop, namespace: team-a}
spec: {serviceAccountName: deployer, chart: {spec: {chart: shop, version: 1.0.0, sourceRef: {kind: HelmRepository, name: charts}}}}
`)
	report := r.imports("-f", ".")
	specs := map[string]addons.AddonSpec{}
	for _, name := range []string{"site", "shop"} {
		d, err := definition.Parse(name, []byte(read(t, "out/"+name+".yaml")))
		r.must(err)
		specs[name] = d.Spec
		if diff := cmp.Diff(&addons.ServiceAccountRef{Namespace: "team-a", Name: "deployer"}, d.Spec.ServiceAccountRef); diff != "" {
			t.Errorf("serviceAccountRef of %s (-want +got):\n%s", name, diff)
		}
	}
	if got := specs["shop"].Source.Helm.CredentialsSecretRef.Name; got != "login" || strings.Contains(report, "team-a-login") {
		t.Errorf("credentials = %s, want the team's own Secret and no copy:\n%s", got, report)
	}
	if want := "allow ServiceAccount team-a/deployer to get Secret flux-system-deploy-key"; !strings.Contains(report, want) {
		t.Errorf("the report lacks %q:\n%s", want, report)
	}
}

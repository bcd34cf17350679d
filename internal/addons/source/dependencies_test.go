package source_test

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestDependenciesGetOnlyTheLoginForTheirRepository(t *testing.T) {
	w, r := newFixture(t), newRepo(t)
	w.charts.serve(t, "1.0.0", configMapText("shop", "{a: b}"))
	w.charts.password = canary
	w.create("{apiVersion: v1, kind: Secret, metadata: {name: good, namespace: " + w.Namespace + "}, stringData: {username: robot, password: " + canary + "}}")
	w.secret("wrong", "token", "wrong-token")
	r.commit(map[string]string{
		"chart/Chart.yaml":       "{apiVersion: v2, name: top, version: 1.0.0, dependencies: [{name: shop, version: 1.0.0, repository: '" + w.charts.URL + "'}]}",
		"app/kustomization.yaml": "helmCharts: [{name: shop, version: 1.0.0, repo: '" + w.charts.URL + "/'}]",
	})
	login := func(repo, secret string) addons.ChartCredentials {
		return addons.ChartCredentials{Repo: repo, SecretRef: addons.SecretRef{Name: secret}}
	}
	for _, folder := range []string{"chart", "app"} {
		with := func(logins ...addons.ChartCredentials) *addons.Addon {
			return r.addon(folder, func(s *addons.AddonSpec) { s.Source.Git.Dependencies = &addons.ChartDependencies{Credentials: logins} })
		}
		const anonymous = "in git.dependencies.credentials, or vendor the chart"
		w.wantPermanentError(r.addon(folder), "401", anonymous)
		w.wantError(with(login("http://127.0.0.1", "good"), login(w.charts.URL+"/sh", "good"), login(w.charts.URL+"0", "good")), anonymous)
		w.wantError(with(login(w.charts.URL, "wrong")), "check the login for "+w.charts.URL)
		w.wantError(with(login(w.charts.URL, "absent")), "source.git.dependencies.credentials[0]: Secret "+w.Namespace+"/absent does not exist")
		if got := w.mustRender(with(login(w.charts.URL, "wrong"), login(w.charts.URL+"/shop", "good"))); len(got.Set.Objects) != 1 {
			t.Errorf("%s renders %v, want the ConfigMap", folder, ids(got.Set))
		}
		w.create("{apiVersion: v1, kind: ServiceAccount, metadata: {name: " + folder + ", namespace: " + w.Namespace + "}}")
		confined := with(login(w.charts.URL, "good"))
		confined.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: w.Namespace, Name: folder}
		w.wantError(confined, "source.git.dependencies.credentials[0]", "forbidden")
	}
}

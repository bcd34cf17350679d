package console_test

import (
	"net/http"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestASingleClusterIsNotWarnedOfOthers(t *testing.T) {
	other := []addons.FollowedCluster{{Name: "prod", URL: "https://prod.example"}}

	for name, spec := range map[string]addons.GitSyncSpec{"alone": {}, "follow": {Follow: other}, "peers": {Peers: other}} {
		s := newCommitSite(t, "")
		sync := &addons.GitSync{}
		web := &addons.Addon{}

		check(t, s.cluster.Get(t.Context(), client.ObjectKey{Name: "main"}, sync))
		spec.Repo = sync.Spec.Repo
		sync.Spec = spec
		check(t, s.cluster.Update(t.Context(), sync))

		check(t, s.cluster.Get(t.Context(), client.ObjectKey{Name: "web"}, web))
		web.Spec.Suspend = false
		check(t, s.cluster.Update(t.Context(), web))

		views := map[string]string{"page": s.request(http.MethodGet, "/addons/web", ""), "form": s.request(http.MethodGet, "/addons/web/remove", "")}

		var err error

		views["suspend"], err = s.inScript("suspend web")
		check(t, err)
		views["suspend at a terminal"], err = s.atTerminal("suspend web", "y\n")
		check(t, err)
		views["uninstall"], err = s.inScript("uninstall web --yes")
		check(t, err)

		for view, text := range views {
			if got, want := strings.Contains(text, "every cluster"), name != "alone"; got != want {
				t.Errorf("%s, %s: mentions every cluster = %t, want %t", name, view, got, want)
			}
		}
	}
}

//go:build verify

package addons_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

// waves are clusters that read one repository. Each follows all that joined before it.
type waves struct {
	*testing.T

	binary     string
	repo       *testutil.GitRepo
	soak       time.Duration
	definition sharedDefinition
	names      []string
	stages     map[string]*stage
}

func newWaves(t *testing.T, soak time.Duration, clusters string) *waves {
	w := &waves{T: t, binary: localtest.Fairlead(t), soak: soak, stages: map[string]*stage{}}
	w.definition = sharedDefinition{charts: serveParts(t, 2), version: "1.0.0", tag: "t0", value: "shop.${{ cluster.domain }}"}
	w.repo = testutil.NewGitRepo(t, map[string]string{"clusters.yaml": clusters, "addons/app.yaml": w.definition.String()})

	return w
}

// join starts a cluster, and gives it its only GitSync.
func (w *waves) join(name string) *stage {
	s := newStage(w.T, w.binary, "24h")
	token := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: "read"}, StringData: map[string]string{"token": readToken}}
	s.must(s.client.Create(w.Context(), token))

	var earlier []addons.FollowedCluster
	for _, name := range w.names {
		earlier = append(earlier, addons.FollowedCluster{Name: name, URL: w.stages[name].apiURL, TokenSecretRef: &addons.SecretRef{Name: token.Name}})
	}

	spec := addons.GitSyncSpec{Repo: w.repo.Remote, Cluster: name, Interval: &metav1.Duration{Duration: time.Second}}
	if len(earlier) > 0 {
		spec.Follow = earlier
		spec.Soak = w.soak.String()
	}

	s.must(s.client.Create(w.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: spec}))
	w.names = append(w.names, name)
	w.stages[name] = s

	return s
}

func (w *waves) push(file, text string) string {
	return w.repo.Pull().Push("Change "+file, map[string]string{file: text})
}

// awaitRelease waits until a cluster runs a version of the chart with a domain.
func (w *waves) awaitRelease(cluster, version, domain string) *addons.Addon {
	w.Helper()
	return w.stages[cluster].awaitTag("app", fmt.Sprintf("t0_%s_shop.%s_same", version, domain))
}

// awaitRejection waits until a cluster blames a commit, and checks that it has never run a bad release.
func (w *waves) awaitRejection(cluster, commit string) {
	w.Helper()

	s := w.stages[cluster]
	s.awaitAddon("app", "Rejected with "+commit, func(st *addons.AddonStatus) bool {
		return st.Hold != nil && st.Hold.Cause == addons.HoldRejected && strings.Contains(st.Hold.Message, commit[:7])
	})

	if ran := fmt.Sprint(s.history("app")); strings.Contains(ran, "bad") {
		w.Fatalf("%s ran %s", cluster, ran)
	}
}

// TestOneRepositoryForTwoClusters is the start of TestSoakOneRepositoryForManyClusters.
func TestOneRepositoryForTwoClusters(t *testing.T) {
	t.Parallel()

	w := newWaves(t, time.Second, clustersWith("staging", "s0", "prod", "p0"))
	w.join("staging")
	prod := w.join("prod")
	w.awaitRelease("prod", "1.0.0", "p0")

	w.awaitRejection("prod", w.push("clusters.yaml", clustersWith("staging", "bad-s1", "prod", "bad-p1")))

	out, err := prod.tryFairlead("addon", "uninstall", "app", "--yes")
	if err == nil || !strings.Contains(out, "also selects staging") || !strings.Contains(out, "exceptClusters: [prod]") {
		t.Errorf("uninstall gave %v, want a refusal that shows how to deselect prod:\n%s", err, out)
	}

	if out := prod.fairlead("addon", "suspend", "app"); !strings.Contains(out, "the change reaches staging, prod\n") {
		t.Errorf("suspend does not name the clusters:\n%s", out)
	}
}

//go:build verify && soak

package addons_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakCompatArtifacts gives a follower that does not know source.oci such a definition, and then such an Addon.
func TestSoakCompatArtifacts(t *testing.T) {
	t.Parallel()

	w := newWaves(t, time.Second, clustersWith("staging", "s0", "prod", "p0"))
	staging := w.join("staging")
	w.binary = localtest.Program(t, compat.V0130.Program())
	prod := w.join("prod")

	published := staging.serveArtifacts()
	published.push("latest", overlaid("a"))

	const shared = "name: web\nnamespace: default\nclusters: all\nprune: true\n"

	w.repo.Push("Add web", overlaid("a"))
	w.push("addons/web.yaml", shared+"git: {path: live}\nsubstitute: {values: {domain: example}}\n")
	before := prod.awaitAddon("web", "Ready", (*addons.AddonStatus).Ready)

	w.push("addons/web.yaml", fmt.Sprintf("%soci: {repo: %q, path: live}\nsubstitute: {values: {domain: example}}\n", shared, published.registry.Repo))
	staging.awaitAddon("web", "from the artifact", func(s *addons.AddonStatus) bool { return s.Ready() && strings.HasPrefix(s.Revision, "latest@") })

	eventually.Sees(t, "the follower skips the definition", timeout, func() (bool, string) {
		var g addons.GitSync

		prod.must(prod.client.Get(t.Context(), client.ObjectKey{Name: "main"}, &g))

		return strings.Contains(g.Status.ProblemOf("web"), "web.yaml"), fmt.Sprint(g.Status.Invalid)
	})

	// The report that has the artifact does not hold up the follower's other add-ons.
	w.definition.value += "-next"
	w.push("addons/app.yaml", w.definition.String())
	w.awaitRelease("prod", "1.0.0", "p0-next")

	if after := prod.awaitAddon("web", "Ready", (*addons.AddonStatus).Ready); after.Generation != before.Generation {
		t.Errorf("the follower changed the Addon to %+v", after.Spec)
	}

	prod.must(prod.client.Delete(t.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}}))
	prod.kubectl("wait", "gitsync/main", "--for=delete", "--timeout="+timeout.String())
	prod.kubectl("patch", "radd/web", "--type=merge", "-p", fmt.Sprintf(`{"spec":{"source":{"git":null,"oci":{"repo":%q,"path":"live"}}}}`, published.registry.Repo))

	refused := prod.awaitAddon("web", "Error", func(s *addons.AddonStatus) bool { return s.Phase == addons.PhaseError })
	prod.contains(refused.Status.Message, "it has no source")
	prod.kubectl("--namespace=default", "get", "configmap/app")

	prod.upgrade()
	prod.kubectl("annotate", "--overwrite", "radd/web", addons.AnnotationRefresh+"=upgraded")
	prod.awaitAddon("web", "from the artifact", func(s *addons.AddonStatus) bool { return s.Ready() && strings.HasPrefix(s.Revision, "latest@") })
}

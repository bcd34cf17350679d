//go:build verify && soak

package addons_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

// TestSoakCompatOneRepositoryForTwoClusters upgrades one of two clusters that read a clusters file, during a rejection.
func TestSoakCompatOneRepositoryForTwoClusters(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V0110).ByDefault(compat.V0120, compat.Newest).Run(t, func(t *testing.T, release compat.Release) {
		for _, upgraded := range []string{"staging", "prod"} {
			t.Run(upgraded, func(t *testing.T) { checkClustersFrom(t, release, upgraded) })
		}
	})
}

func checkClustersFrom(t *testing.T, release compat.Release, upgraded string) {
	w := newWaves(t, time.Second, clustersWith("staging", "s0", "prod", "p0"))
	w.binary = localtest.Program(t, release.Program())
	w.join("staging")
	prod := w.join("prod")
	w.awaitRelease("prod", "1.0.0", "p0")

	bad := w.push("clusters.yaml", clustersWith("staging", "bad-s1", "prod", "p1"))
	w.awaitRejection("prod", bad)

	s := w.stages[upgraded]
	s.fairlead("context", "add", "stored", "--api-url", s.apiURL, "--token-file", filepath.Join(s.home, "token"))

	commits := func() string {
		status := s.awaitAddon("app", "idle", isIdle).Status
		all := status.Summary.Commit

		for _, r := range status.Releases {
			all += fmt.Sprint(" ", r.Number, "=", r.Commit)
		}

		// Release 0.12.0 began to record the commit of a waiting plan, and the cause of each sync.
		if release.AtLeast(compat.V0120) {
			if status.Plan != nil {
				all += fmt.Sprint(" plan=", status.Plan.Attribution)
			}

			for _, entry := range status.History {
				all += fmt.Sprint(" ", entry.Commit, ":", entry.Cause)
			}
		}

		return all
	}

	// After a rollback, the waiting plan gets its commit only in the next reconcile, so the release must have done one.
	inputs := s.awaitAddon("app", "idle", isIdle).Status.ObservedInputs
	s.kubectl("annotate", "radd/app", addons.AnnotationRefresh+"=released")
	s.awaitAddon("app", "reconciled", func(st *addons.AddonStatus) bool { return st.ObservedInputs != inputs })

	before := commits()

	s.upgradeWithoutChanges("app")
	s.awaitAPIAnswers()

	// Production must remember the rejection while it waits for a staging cluster that is too old.
	if upgraded == "prod" && !release.AtLeast(compat.V0120) {
		prod.awaitHold("app", oldClusterHold)
		w.stages["staging"].upgradeWithoutChanges("app")
	}

	w.awaitRejection("prod", bad)

	if after := commits(); after != before {
		t.Errorf("the upgrade changed the commits from %s to %s", before, after)
	}

	if out := s.fairlead("--context", "stored", "addon", "list"); !strings.Contains(out, "app") {
		t.Errorf("the stored context lists no add-on:\n%s", out)
	}

	// A new follower can judge a recovery only by staging's records, which 0.13.0 began to store.
	if upgraded == "prod" && release == compat.V0120 {
		w.stages["staging"].upgradeWithoutChanges("app")
	}

	if upgraded == "prod" || release.AtLeast(compat.V0120) {
		w.push("clusters.yaml", clustersWith("staging", "s2", "prod", "p1"))
		prod.awaitAddon("app", "Stalled", func(s *addons.AddonStatus) bool { return s.Hold != nil && s.Hold.Cause == addons.HoldStalled })
	}

	w.push("clusters.yaml", clustersWith("staging", "s0", "prod", "p0"))
	w.awaitRelease("staging", "1.0.0", "s0")
	w.awaitRelease("prod", "1.0.0", "p0")

	w.definition.value += "-next"
	w.push("addons/app.yaml", w.definition.String())
	w.awaitRelease("prod", "1.0.0", "p0-next")

	if ran := fmt.Sprint(prod.history("app")); strings.Contains(ran, "shop.p1") {
		t.Errorf("production ran %s", ran)
	}
}

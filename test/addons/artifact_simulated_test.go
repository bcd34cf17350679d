//go:build verify

package addons_test

import (
	"fmt"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// deployment returns files whose release is described as tag_value. It fails if that contains "bad".
func deployment(tag, value string) map[string]string {
	return map[string]string{"app.yaml": fmt.Sprintf(`apiVersion: apps/v1
kind: Deployment
metadata: {name: app}
spec: {template: {spec: {containers: [{name: app, image: "example/app:%s", env: [{name: VALUE, value: "%s"}]}]}}}
`, tag, value)}
}

// withOverlays adds a folder for each cluster to the files of deployment.
func withOverlays(files map[string]string, productionReplicas int) map[string]string {
	const overlay = "resources: [../base]\nreplicas: [{name: app, count: %d}]\n"

	return map[string]string{
		"base/app.yaml": files["app.yaml"], "base/kustomization.yaml": "resources: [app.yaml]\n",
		"s0/kustomization.yaml": fmt.Sprintf(overlay, 1), "p0/kustomization.yaml": fmt.Sprintf(overlay, productionReplicas),
	}
}

// asChart moves the files of deployment into a chart.
func asChart(files map[string]string) map[string]string {
	return map[string]string{"Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}", "templates/app.yaml": files["app.yaml"]}
}

// artifactRun is a sharedRun whose add-on comes from an artifact.
type artifactRun struct {
	*sharedRun

	published *artifacts
}

// newArtifactRun returns a pair that runs the files, which have the given tag. fields are those of oci, apart from repo.
func newArtifactRun(t *testing.T, tag string, files map[string]string, fields string) artifactRun {
	r := artifactRun{published: env{T: t}.serveArtifacts()}
	r.published.push(tag, files)

	newSharedRun(t, "", func(s *sharedRun) {
		r.sharedRun = s
		r.choose(fields)

		describe := func(set manifest.Set) (string, bool) {
			tag := s.staging.tagOfDeployment(set)
			return tag, !strings.Contains(tag, "bad")
		}
		s.staging.describe = describe
		s.production.describe = describe
	})

	if len(r.production.ran) != 1 {
		t.Fatalf("production ran %v, want one install; its hold is %+v", r.production.ran, r.production.status.Hold)
	}

	return r
}

func (r artifactRun) choose(fields string) {
	r.definition.artifact = fmt.Sprintf("{repo: %q, %s}", r.published.registry.Repo, fields)
}

// promotes checks that production gets one more release, only after a soak, and never asks for an approval.
func (r artifactRun) promotes(want ...string) {
	r.Helper()

	for passed := range 3 * int(simulatedSoak/tick) {
		if passed == int(simulatedSoak/tick) {
			r.wantRan(want[:len(want)-1]...)
		}

		r.pass(1.01 * float64(tick) / float64(simulatedSoak))

		if hold := r.production.status.Hold; addons.HoldCause(hold.Cause).Asks() {
			r.Fatalf("after %d ticks, hold = %+v, want no request for an approval", passed+1, hold)
		}
	}

	r.wantRan(want...)
}

func TestSimulatedPromotionOfArtifacts(t *testing.T) {
	t.Parallel()

	const shop, store = "shop.${domain}", "store.${domain}"

	first := deployment("t0", shop)

	for name, run := range map[string]func(*testing.T){
		"an edit of the tag": func(t *testing.T) {
			r := newArtifactRun(t, "1.0.0", first, "tag: 1.0.0")
			r.published.push("1.1.0", deployment("t1", store))
			r.choose("tag: 1.1.0")
			r.define()
			r.promotes("t1_store.p0")
		},
		"a tag that moves, which production sees first": func(t *testing.T) {
			r := newArtifactRun(t, "latest", first, "path: ./")
			moved := r.published.push("latest", deployment("t0", store))
			r.production.step(true)
			r.wantHold("", "may not have read")
			r.wantHold("", moved[:len("latest@sha256:")+7])
			r.promotes("t0_store.p0")
		},
		"a tag that moves again, to the same files": func(t *testing.T) {
			r := newArtifactRun(t, "latest", first, "path: ./")
			r.published.push("latest", deployment("t1", store))
			r.pass(0.5)
			r.published.push("latest", deployment("t1", store))
			r.promotes("t1_store.p0")
		},
		"a tag that moves twice to a new Secret": func(t *testing.T) {
			withSecret := func(tag, key string) map[string]string {
				files := deployment(tag, shop)
				files["secret.yaml"] = "{apiVersion: v1, kind: Secret, metadata: {name: sec}, stringData: {key: " + key + "}}"

				return files
			}

			r := newArtifactRun(t, "latest", withSecret("t0", "first"), "path: ./")
			r.published.push("latest", withSecret("t1", "second"))
			r.pass(0.5)
			r.published.push("latest", withSecret("t1", "second"))
			r.promotes("t1_shop.p0")
		},
		"a tag that moves to a failure, and then to its fix": func(t *testing.T) {
			r := newArtifactRun(t, "latest", first, "path: ./")
			r.published.push("latest", deployment("bad1", shop))
			r.pass(2)
			r.wantRan()
			r.wantHold(addons.HoldRejected, "latest@sha256:")
			r.published.push("latest", deployment("t2", store))
			r.promotes("t2_store.p0")
		},
		"a range, whose newest version fails": func(t *testing.T) {
			r := newArtifactRun(t, "1.0.0", first, "semver: 1.x")
			r.published.push("1.1.0", deployment("t1", store))
			r.promotes("t1_store.p0")
			r.published.push("1.2.0", deployment("bad2", store))
			r.pass(2)
			r.wantRan("t1_store.p0")

			if pinned := r.production.app().Spec.Source.OCI.Semver; pinned != "1.1.0" {
				t.Errorf("production's semver = %q, want 1.1.0", pinned)
			}
		},
		"a chart in the artifact": func(t *testing.T) {
			r := newArtifactRun(t, "latest", asChart(deployment("t0", "shop")), "path: ./")
			r.published.push("latest", asChart(deployment("t1", "store")))
			r.promotes("t1_store")
		},
		"overlays, of which only production's changes at last": func(t *testing.T) {
			r := newArtifactRun(t, "1.0.0", withOverlays(first, 3), "semver: 1.x, path: '${{ cluster.domain }}'")
			r.published.push("1.1.0", withOverlays(deployment("t1", store), 3))
			r.promotes("t1_store.p0")

			g := r.production.gitSync()
			g.Spec.ApproveUntested = nil
			r.production.must(r.production.Client.Update(t.Context(), g))

			r.published.push("1.2.0", withOverlays(deployment("t1", store), 5))
			r.pass(2)
			r.wantRan("t1_store.p0")
			r.wantHold(addons.HoldUntested, "spec.replicas")
		},
		"a tag of production's own": func(t *testing.T) {
			r := newArtifactRun(t, "latest", first, "path: ./")
			r.published.push("own", deployment("t0", store))
			r.definition.more = "overrides: [{clusters: [production], oci: {tag: own}}]"
			r.define()
			r.asks()
		},
		"a tag for each cluster, of which production's moves later": func(t *testing.T) {
			r := newArtifactRun(t, "latest", first, "path: ./")
			r.published.flux("tag", "artifact", r.published.registry.Repo+":latest", "--tag=stable")
			r.definition.more = "overrides: [{clusters: [production], oci: {tag: stable}}]"
			r.define()
			r.pass(1)

			soaked := r.published.push("latest", deployment("t1", store))
			r.pass(2)
			r.published.push("latest", deployment("t2", store))
			r.pass(0.5)
			r.published.flux("tag", "artifact", r.published.registry.Repo+strings.TrimPrefix(soaked, "latest"), "--tag=stable")
			r.pass(0.5)
			r.wantRan("t1_store.p0")
		},
		"a tag that moves while a later commit is rejected": func(t *testing.T) {
			r := newArtifactRun(t, "latest", first, "path: ./")
			r.published.push("latest", deployment("t1", store))
			r.setWindow(false)
			r.pass(2)
			r.definition.more = "images: [{name: example/app, newTag: bad2}]"
			r.define()
			r.pass(1)
			r.setWindow(true)
			r.pass(1)
			r.wantRan("t1_store.p0")
		},
	} {
		t.Run(name, run)
	}
}

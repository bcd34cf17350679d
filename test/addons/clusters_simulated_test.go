//go:build verify

package addons_test

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clocktesting "k8s.io/utils/clock/testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

// sharedDefinition is the add-on app in every cluster. Its release is described as tag_version_value_own, and fails if
// that contains "bad".
type sharedDefinition struct {
	charts, version, tag, value, ownValue, more string
	// artifact, if it is set, is the field oci. It replaces the chart and its values.
	artifact string
}

func (d sharedDefinition) String() string {
	if d.artifact != "" {
		return fmt.Sprintf(`name: app
namespace: default
clusters: all
oci: %s
substitute: {values: {domain: "${{ cluster.domain }}"}}
remediation: {rollback: true, timeout: 5m}
%s`, d.artifact, d.more)
	}

	return fmt.Sprintf(`name: app
namespace: default
clusters: all
helm: {repo: %q, chart: parts, version: %s}
values: {registry: example, tag: %s, value: %q, %s}
test: true
remediation: {rollback: true, timeout: 5m}
%s`, d.charts, d.version, d.tag, d.value, d.ownValue, d.more)
}

// clustersWith returns a clusters file from pairs of a cluster's name and its variable `domain`.
func clustersWith(pairs ...string) string {
	text := "clusters:\n"
	for pair := range slices.Chunk(pairs, 2) {
		text += fmt.Sprintf("  - {name: %s, variables: {domain: %s}}\n", pair[0], pair[1])
	}

	return text
}

// sharedRun is a simulated pair that reads one definition.
type sharedRun struct {
	*testing.T
	*simulatedPair

	repo       *testutil.GitRepo
	definition sharedDefinition
}

// newSharedRun returns a pair whose first release has soaked. prepare may change the definition and the clusters first.
func newSharedRun(t *testing.T, charts string, prepare func(*sharedRun)) *sharedRun {
	s := &sharedRun{T: t, definition: sharedDefinition{charts: charts, version: "1.0.0", tag: "t0", value: "shop.${{ cluster.domain }}", ownValue: "own: same"}}
	s.repo = testutil.NewGitRepo(t, map[string]string{"clusters.yaml": clustersWith("staging", "s0", "production", "p0")})
	s.simulatedPair = &simulatedPair{clock: clocktesting.NewFakePassiveClock(time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC))}

	sync := func(cluster string) *addons.GitSync {
		return &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "app"}, Spec: addons.GitSyncSpec{Repo: s.repo.Remote, Cluster: cluster}}
	}
	s.staging = newSimulated(t, s.clock, sync("staging"))
	server := httptest.NewServer(s.staging)
	t.Cleanup(server.Close)

	following := sync("production")
	following.Spec.Soak = simulatedSoak.String()
	following.Spec.Follow = []addons.FollowedCluster{{Name: "the-first-wave", URL: server.URL}}
	following.Spec.ApproveUntested = new(false)
	s.production = newSimulated(t, s.clock, following)

	prepare(s)
	s.define()
	s.pass(2)

	return s
}

func (s *sharedRun) define() string {
	return s.repo.Push("Define", map[string]string{"addons/app.yaml": s.definition.String()})
}

func (s *sharedRun) setDomains(staging, production string) string {
	return s.repo.Push("Set the domains", map[string]string{"clusters.yaml": clustersWith("staging", staging, "production", production)})
}

// wantRan compares the releases that production has run since its first.
func (s *sharedRun) wantRan(want ...string) {
	s.Helper()

	got := []string{}
	for _, r := range s.production.ran[1:] {
		got = append(got, strings.TrimSuffix(r.tag, "_same"))
	}

	if !slices.Equal(got, want) {
		s.Fatalf("production ran %q, want %q; its hold is %+v", got, want, s.production.status.Hold)
	}
}

func (s *sharedRun) wantHold(cause addons.HoldCause, text string) {
	s.Helper()

	if hold := s.production.app().Status.Hold; hold == nil || hold.Cause != cause || !strings.Contains(hold.Message, text) {
		s.Fatalf("hold = %+v, want the cause %q and the text %q", hold, cause, text)
	}
}

// soaks checks that production gets a release only after the soak of the last commit.
func (s *sharedRun) soaks(commit string, want ...string) {
	s.Helper()
	s.pass(1)
	s.wantRan(want[:len(want)-1]...)
	s.wantHold("", fmt.Sprintf("commit %.7s is soaking", commit))

	if hold := s.production.app().Status.Hold; hold.SoakingIn != s.production.gitSync().Spec.Follow[0].Name || !hold.SoakingUntil.Equal(hold.Until) {
		s.Errorf("hold = %+v, want it to name the followed cluster and the end of its soak", hold)
	}

	s.pass(1)
	s.wantRan(want...)
}

// asks checks that production gets nothing more, and asks once the last commit has soaked.
func (s *sharedRun) asks() {
	s.Helper()
	s.pass(2)
	s.wantRan()
	s.wantHold(addons.HoldStalled, "waiting for approval")
}

func TestSimulatedPromotionOfDifferingValues(t *testing.T) {
	t.Parallel()

	charts := serveParts(t, 1)

	for name, run := range map[string]func(*sharedRun){
		"an edit around a placeholder": func(s *sharedRun) {
			s.definition.value = "store.${{ cluster.domain }}"
			s.soaks(s.define(), "t0_1.0.0_store.p0")
		},
		"variables, in a push with other commits": func(s *sharedRun) {
			commit := s.setDomains("s1", "p1")
			s.repo.Push("Unrelated", map[string]string{"README.md": "text"})
			s.soaks(commit, "t0_1.0.0_shop.p1")
		},
		"a variable that fails, and its fix": func(s *sharedRun) {
			commit := s.setDomains("bad-s1", "p1")
			s.pass(3)
			s.wantHold(addons.HoldRejected, commit[:7])
			s.setDomains("s2", "p2")
			s.asks()
		},
		"a later edit here does not lift a rejection": func(s *sharedRun) {
			s.definition.value = "bad.${{ cluster.domain }}"
			commit := s.define()
			s.pass(1)
			s.setDomains("s0", "p1")
			s.pass(3)
			s.wantRan()
			s.wantHold(addons.HoldRejected, commit[:7])
		},
		"a value that staging has had before": func(s *sharedRun) {
			s.setDomains("s1", "s0")
			s.asks()
		},
		"an edit whose first version was invalid": func(s *sharedRun) {
			s.definition.value = "store.${{ cluster.domian }}"
			s.define()
			s.pass(1)
			s.definition.value = "store.${{ cluster.domain }}"
			s.soaks(s.define(), "t0_1.0.0_store.p0")
		},
		"a repair of only staging does not lift a rejection": func(s *sharedRun) {
			s.setDomains("bad-s1", "p1")
			s.pass(1)
			s.setDomains("s0", "p1")
			s.definition.more = "prune: true"
			s.define()
			s.pass(3)
			s.wantRan()
		},
		"a typo that staging never read": func(s *sharedRun) {
			s.setDomains("bad-s1", "p1")
			s.setDomains("s2", "p1")
			s.pass(1)
			s.wantRan()
			s.pass(1)
			s.wantRan("t0_1.0.0_shop.p1")
		},
		"one commit for each cluster, in one push": func(s *sharedRun) {
			s.setDomains("bad-s1", "p0")
			s.setDomains("bad-s1", "p1")
			s.pass(3)
			s.wantRan()
		},
		"a rejection outlasts the history that is searched": func(s *sharedRun) {
			s.setDomains("bad-s1", "p1")

			for range 210 {
				s.repo.Git("commit", "--quiet", "--allow-empty", "--message", "Unrelated")
			}

			s.definition.more = "prune: true"
			s.define()
			s.pass(3)
			s.wantRan()
		},
		"the release of a pinned value that has failed": func(s *sharedRun) {
			s.definition.value = "bad.${{ cluster.domain }}"
			s.definition.more = "overrides: [{clusters: [production], values: {value: shop.p0}}]"
			commit := s.define()
			s.pass(2)
			s.definition.more = ""
			s.define()
			s.pass(2)
			s.wantRan()
			s.wantHold(addons.HoldRejected, commit[:7])
		},
		"an override of a field that has failed in staging": func(s *sharedRun) {
			s.setDomains("bad-s1", "p0")
			s.pass(1)
			s.definition.more = "overrides: [{clusters: [production], values: {value: own}}]"
			s.define()
			s.pass(1)
			s.wantRan()
			s.wantHold(addons.HoldRejected, "env.VALUE")
		},
		"a commit that drops an entry here, and has soaked": func(s *sharedRun) {
			const lists = "valuesFiles: [a.yaml]\noverrides: [{clusters: [production], %svaluesFiles: [b.yaml]}]"

			s.repo.Push("Add values", map[string]string{"a.yaml": "a: 1", "b.yaml": "b: 1"})
			s.definition.tag = "t1"
			s.definition.more = fmt.Sprintf(lists, "")
			s.define()
			s.pass(3)

			s.definition.tag = "t2"
			s.definition.more = fmt.Sprintf(lists, "lists: append, ")
			s.soaks(s.define(), "t2_1.0.0_shop.p0")
		},
		"a clusters file for each cluster": func(s *sharedRun) {
			s.repo.Push("Split", map[string]string{"clusters.yaml": clustersWith("production", "p0"), "staging.yaml": clustersWith("staging", "s0")})
			g := s.staging.gitSync()
			g.Spec.ClustersFile = "staging.yaml"
			s.staging.must(s.staging.Client.Update(s.Context(), g))
			s.pass(1)
			s.definition.value = "store.${{ cluster.domain }}"
			s.soaks(s.define(), "t0_1.0.0_store.p0")
		},
		"each cluster's own variable": func(s *sharedRun) {
			s.setDomains("bad-s1", "p0")
			s.pass(1)
			s.wantRan()
			s.setDomains("bad-s1", "p1")
			s.pass(1)
			s.wantRan()
			s.wantHold(addons.HoldRejected, "env.VALUE")
		},
		"an earlier commit has its own clusters file": func(s *sharedRun) {
			s.definition.value = "store.${{ cluster.domain }}"
			s.define()
			s.setWindow(false)
			s.pass(2)
			s.setDomains("bad-s2", "p2")
			s.pass(1)
			s.setWindow(true)
			s.pass(1)
			s.wantRan("t0_1.0.0_store.p0")
		},
		"a pin during a soak, and its release": func(s *sharedRun) {
			s.definition.version = "1.0.1"
			s.define()
			s.pass(0.5)
			s.definition.more = "overrides: [{clusters: [production], helm: {version: 1.0.0}}]"
			s.define()
			s.pass(3)
			s.wantRan()
			s.definition.more = ""
			s.define()
			s.pass(0.5)
			s.wantRan("t0_1.0.1_shop.p0")
		},
	} {
		t.Run(name, func(t *testing.T) { run(newSharedRun(t, charts, func(*sharedRun) {})) })
	}
}

func TestSimulatedPromotionOfAPlaceholderInAKey(t *testing.T) {
	t.Parallel()

	const hosts = "overrides: [{clusters: all, values: {own: {'%s.${{ cluster.domain }}': true}}}]"

	s := newSharedRun(t, serveParts(t, 0), func(s *sharedRun) { s.definition.more = fmt.Sprintf(hosts, "shop") })
	s.definition.more = fmt.Sprintf(hosts, "bad")
	commit := s.define()
	s.pass(3)
	s.wantRan()
	s.wantHold(addons.HoldRejected, commit[:7])
}

// TestSimulatedHoldNamesTheConfigMap has no commit that causes the change.
func TestSimulatedHoldNamesTheConfigMap(t *testing.T) {
	t.Parallel()

	set := func(s *sharedRun, own string) {
		for _, c := range []*simulated{s.staging, s.production} {
			c.must(c.Client.Update(t.Context(), &unstructured.Unstructured{Object: map[string]any{
				"metadata": map[string]any{"name": "settings"}, "data": map[string]any{"own": own},
			}}))
		}
	}
	s := newSharedRun(t, serveParts(t, 0), func(s *sharedRun) {
		s.definition.more = "valuesFrom: [{configMapRef: {name: settings, key: own}, targetPath: own}]\n"
		set(s, "same")
	})

	set(s, "bad")
	s.staging.render(s.staging.app())
	s.pass(0.5)
	s.production.render(s.production.app())
	s.pass(0.5)
	s.wantHold(addons.HoldRejected, "has not accepted a change to ConfigMap system/settings (")

	// Nor is a later commit to blame.
	s.definition.tag = "t1"
	s.define()
	s.pass(1)
	s.wantRan()
	s.wantHold(addons.HoldRejected, "")
}

func TestSimulatedPromotionOfValuesFilesInAnotherRepository(t *testing.T) {
	t.Parallel()

	files := func(own string) map[string]string {
		return map[string]string{"staging.yaml": "own: " + own + ".s", "production.yaml": "own: " + own + ".p"}
	}
	values := testutil.NewGitRepo(t, files("shop"))
	pin := func(commit string) string {
		return fmt.Sprintf("git: {repo: %q, revision: %q}\nvaluesFiles: ['${{ cluster.name }}.yaml']\n", values.Remote, commit)
	}
	s := newSharedRun(t, serveParts(t, 0), func(s *sharedRun) {
		s.definition.ownValue = ""
		s.definition.more = pin(values.Git("rev-parse", "HEAD"))
	})

	s.definition.more = pin(values.Push("Break both", files("bad")))
	commit := s.define()
	s.pass(3)
	s.wantRan()
	s.wantHold(addons.HoldRejected, commit[:7])

	s.definition.more = pin(values.Push("Repair both", files("store")))
	s.define()
	s.asks()
}

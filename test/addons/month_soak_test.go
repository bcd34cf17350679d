//go:build verify && soak

package addons_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/pkg/testutil"
)

// TestSoakSimulatedMonths draws a month for three or four clusters: good and bad edits, variables, overrides, values files,
// a supplied ConfigMap, pins, deselections, reverts, rollbacks and outages of staging. Its oracle knows which edits are
// bad. It also draws an edit that works only with another, a crash that ends by itself, a failing upgrade hook, a
// rebuilt staging, and edits to the chart's files for a component that staging lacks. It checks that:
//   - no cluster applies an image without approval that a cluster which it follows never ran;
//   - with default settings, each automatic sync names a release that has really soaked, outages aside, and has every new value;
//   - no cluster applies a bad edit unasked, if a cluster that it follows got that edit, or a bad value of its own from the
//     same commit;
//   - each hold ends by itself, or fairlead status lists it with a remedy;
//   - a good shared commit needs no approval while every cluster is healthy, selected and not pinned;
//   - each state and commit that the views show agrees with what runs.
//
// MONTH_SEED is the first seed, and MONTH_RUNS the number of seeds. A month takes about 8 CPU-seconds. The same variables
// apply to TestSoakMonthsOnRealStacks, which runs one month, or three in a long run.
func TestSoakSimulatedMonths(t *testing.T) {
	parallelUnlessLong(t)

	for _, seed := range monthSeeds(t, testutil.PickSize(30, 1000)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newMonth(t, seed, "system").simulate().playAll() })
	}
}

func TestSoakMonthsOnRealStacks(t *testing.T) {
	for _, seed := range monthSeeds(t, testutil.PickSize(1, 3)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newMonth(t, seed, "fairlead-system").startStacks().play() })
	}
}

// monthSeeds returns fresh seeds. MONTH_SEED sets the first, and MONTH_RUNS their number.
func monthSeeds(t *testing.T, count int) []uint64 {
	number := func(name string, fallback int) uint64 {
		n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), strconv.Itoa(fallback)), 10, 64)
		env{T: t}.must(err)

		return n
	}

	return seedsFrom(number("MONTH_SEED", rand.IntN(1_000_000)), number("MONTH_RUNS", count)) // #nosec G404 -- a seed
}

// startStacks gives a month real clusters.
func (m *month) startStacks() *month {
	const soak, step = 4 * time.Second, time.Second

	// A change to a supplied ConfigMap waits for 30 seconds, and a long wait is checked less often.
	m.longestWait = 50
	m.advance = func() { time.Sleep(step) }

	stages := map[string]*stage{}

	for _, name := range m.names {
		s := newStage(m.T, localtest.Fairlead(m), "24h")
		token := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: m.system, Name: "read"}, StringData: map[string]string{"token": readToken}}
		s.must(s.client.Create(m.Context(), token))

		g := m.gitSync(name, soak, func(name string) addons.FollowedCluster {
			return addons.FollowedCluster{Name: name, URL: stages[name].apiURL, TokenSecretRef: &addons.SecretRef{Name: token.Name}}
		})
		g.Spec.Interval = &metav1.Duration{Duration: step}
		s.must(s.client.Create(m.Context(), g))

		stages[name] = s
		m.clusters[name] = realCluster{s}
	}

	return m
}

type realCluster struct{ *stage }

func (c realCluster) addon(name string) *addons.Addon {
	a := &addons.Addon{}
	c.must(client.IgnoreNotFound(c.client.Get(c.Context(), client.ObjectKey{Name: name}, a)))

	return a
}

func (c realCluster) commit() string {
	var g addons.GitSync

	c.must(c.client.Get(c.Context(), client.ObjectKey{Name: "app"}, &g))

	return g.Status.Commit
}

func (c realCluster) releases() (tags []string) {
	for _, r := range c.history("app") {
		tags = append(tags, r.tag)
	}

	return tags
}

func (c realCluster) report() promotion.Report {
	report, err := promotion.Read(c.Context(), c.client, "", time.Now())
	c.must(err)

	return report
}

func (c realCluster) setDown(down bool) {
	for component := range c.arguments {
		if down {
			c.kill(component)
		} else {
			c.launch(component)
		}
	}

	if !down {
		c.awaitAPIAnswers()
	}
}

// approve ignores a failure, because the approved change may be a bad one.
func (c realCluster) approve(name string) {
	out, _ := c.tryFairlead("addon", "sync", name, "--yes", "--wait-for-writes")

	// The user follows the refusal of a plan that requires its hash.
	if _, hash, refused := strings.Cut(out, "fairlead addon sync "+name+" --plan "); refused {
		out, _ = c.tryFairlead("addon", "sync", name, "--plan", strings.TrimSpace(hash), "--wait-for-writes")
	}

	c.Log(out)
}

func (c realCluster) rollBack(revision int32) {
	out, _ := c.tryFairlead("addon", "rollback", "app", "--to-revision", fmt.Sprint(revision), "--yes")
	c.Log(out)
}

func (c realCluster) attention() ([]api.Attention, bool) {
	var status struct{ Attention []api.Attention }

	out, _ := c.tryFairlead("status", "--output", "json")
	if err := json.Unmarshal([]byte(out), &status); err != nil {
		c.Fatalf("read the status: %v\n%s", err, out)
	}

	return status.Attention, false
}

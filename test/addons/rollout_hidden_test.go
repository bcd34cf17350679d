//go:build verify

package addons_test

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clocktesting "k8s.io/utils/clock/testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/temporal/wire"
)

// hidingChart renders the value tag in public, and mode only in a field that has a secret input.
var hidingChart = map[string]string{
	"clusters.yaml":    clustersWith("staging", "s0", "production", "p0"),
	"chart/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
	"chart/templates/all.yaml": `{apiVersion: v1, kind: ConfigMap, metadata: {name: conf}, data: {tag: '{{ .Values.tag }}', other: '{{ .Values.other }}'}}
---
{apiVersion: v1, kind: Secret, metadata: {name: sec}, stringData: {config: '{{ .Values.mode }} {{ .Values.password }}'}}`,
}

// hidingPair is two simulated clusters that share a repository with hidingChart.
type hidingPair struct {
	*testing.T
	simulatedPair

	repo *testutil.GitRepo
}

func newHidingPair(t *testing.T, files map[string]string) *hidingPair {
	all := maps.Clone(hidingChart)
	maps.Copy(all, files)

	p := &hidingPair{T: t, repo: testutil.NewGitRepo(t, all)}
	p.clock = clocktesting.NewFakePassiveClock(time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC))

	p.staging = p.cluster("staging")
	server := httptest.NewServer(p.staging)
	t.Cleanup(server.Close)
	p.production = p.cluster("production", addons.FollowedCluster{Name: "staging", URL: server.URL})

	p.pass(2)

	return p
}

func (p *hidingPair) cluster(name string, follow ...addons.FollowedCluster) *simulated {
	spec := addons.GitSyncSpec{Repo: p.repo.Remote, Cluster: name, Follow: follow, Soak: simulatedSoak.String()}
	c := newSimulated(p.T, p.clock, &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "app"}, Spec: spec})

	c.describe = func(set manifest.Set) (text string, healthy bool) {
		for _, o := range set.Objects {
			data, _, err := unstructured.NestedStringMap(o.Object, "data")
			c.must(err)
			config, err := base64.StdEncoding.DecodeString(data["config"])
			c.must(err)

			text += data["tag"] + data["other"] + string(config)
		}

		return text, !strings.Contains(text, "bad")
	}

	c.setKey("Secret", "login", "password", "password-of-"+name)
	c.setKey("ConfigMap", "settings", "mode", "from-a-key")

	return c
}

// setKey replaces the data of a Secret or ConfigMap.
func (c *simulated) setKey(kind, name, key, value string) {
	if kind == "Secret" {
		value = base64.StdEncoding.EncodeToString([]byte(value))
	}

	o := &unstructured.Unstructured{}
	o.SetAPIVersion("v1")
	o.SetKind(kind)
	o.SetName(name)
	c.must(unstructured.SetNestedField(o.Object, value, "data", key))
	c.must(c.Client.Update(c.Context(), o))
}

// hidingDefinition returns the add-on's file, with further lines.
func hidingDefinition(lines ...string) map[string]string {
	return map[string]string{"addons/app.yaml": `name: app
namespace: default
clusters: all
git: {path: chart}
remediation: {rollback: true, timeout: 5m}
valuesFrom: [{secretRef: {name: login, key: password}, targetPath: password}]
` + strings.Join(lines, "\n")}
}

func (p *hidingPair) define(lines ...string) { p.repo.Push("Edit app", hidingDefinition(lines...)) }

// expect checks whether production has ever run a text, and whether it asks now.
func (p *hidingPair) expect(text string, ran, asks bool) {
	p.Helper()

	all := fmt.Sprint(p.production.ran)
	if hold := p.production.status.Hold; strings.Contains(all, text) != ran || addons.HoldCause(hold.Cause).Asks() != asks {
		p.Fatalf("production ran %s, and has the hold %+v; want ran(%s) = %t, and asks = %t", all, hold, text, ran, asks)
	}
}

func TestAFailureBelongsToAHiddenValue(t *testing.T) {
	t.Parallel()

	p := newHidingPair(t, hidingDefinition("values: {tag: v1, mode: m1}"))
	p.production.paused = true

	p.define("values: {tag: v1, mode: 'flaky-${{ cluster.domain }}'}")
	p.pass(0.5)
	p.staging.setHealth(addons.HealthDegraded)
	p.pass(0.5)
	p.staging.setHealth(addons.HealthHealthy)

	p.define("values: {tag: v2, mode: 'flaky-${{ cluster.domain }}'}")
	p.pass(2)
	p.production.paused = false
	p.pass(2)
	p.expect("flaky", false, true)

	p.define("values: {tag: v2, mode: fixed}")
	p.pass(3)
	p.expect("fixed", true, false)
}

func TestAHiddenValueOfStagingAloneCounts(t *testing.T) {
	t.Parallel()

	p := newHidingPair(t, hidingDefinition("values: {tag: v1, mode: m1}"))

	p.define("values: {tag: v2, mode: m1}", "overrides: [{clusters: [staging], values: {unused: x}}]")
	p.pass(3)
	p.expect("v2", true, false)

	p.define("values: {tag: v3, mode: m1}", "overrides: [{clusters: [staging], values: {mode: m2}}]")
	p.pass(3)
	p.expect("v3", false, true)
}

// Each of these would hold a public value.
func TestEveryRuleAppliesToHiddenValues(t *testing.T) {
	t.Parallel()

	const before, after = "values: {tag: v1, mode: m1}", "values: {tag: v1, mode: m2}"

	for name, run := range map[string]func(*hidingPair){
		"with an override for staging": func(p *hidingPair) {
			p.define(after, "overrides: [{clusters: [staging], values: {other: needed}}]")
		},
		"that staging overrides": func(p *hidingPair) {
			p.repo.Push("Add a default", map[string]string{"chart/values.yaml": "mode: m2"})
			p.define(before, "overrides: [{clusters: [staging], values: {mode: own}}]")
			p.production.approves = func(wire.AddonHold, string) bool { return true }
			p.pass(3)
			p.production.approves = nil
			p.define("values: {tag: v2}", "overrides: [{clusters: [staging], values: {mode: own}}]")
		},
		"that comes from a default, and has failed": func(p *hidingPair) {
			p.repo.Push("Add a default", map[string]string{"chart/values.yaml": "mode: m2"})
			p.pass(3)
			p.production.paused = true
			p.define("values: {tag: v1}")
			p.pass(0.5)
			p.staging.setHealth(addons.HealthDegraded)
			p.pass(0.5)
			p.staging.setHealth(addons.HealthHealthy)
			p.define("values: {tag: v2}")
			p.pass(2)
			p.production.paused = false
		},
		"after a rebuild": func(p *hidingPair) {
			p.staging.must(p.staging.Client.Delete(p.Context(), p.staging.app()))
			p.staging.step(false)
			p.define(after)
		},
		"that no pod runs": func(p *hidingPair) {
			p.repo.Push("Add a workload", map[string]string{"chart/templates/app.yaml": `{apiVersion: apps/v1, kind: Deployment, metadata: {name: app},
  spec: {selector: {matchLabels: {app: app}}, template: {metadata: {labels: {app: app}},
    spec: {containers: [{name: app, image: "app:1", envFrom: [{secretRef: {name: sec}}]}]}}}}`})
			p.pass(3)
			p.staging.policy = onTemplateChange
			p.staging.autoscales = true
			p.define(after)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newHidingPair(t, hidingDefinition(before))
			run(p)
			p.pass(4)
			p.expect("m2", false, true)
		})
	}

	t.Run("that is reverted", func(t *testing.T) {
		p := newHidingPair(t, hidingDefinition(before))
		p.setWindow(false)
		p.define(after)
		p.pass(3)
		p.define("values: {tag: v2, mode: m1}")
		p.pass(0.5)
		p.setWindow(true)
		p.pass(3)

		p.expect("m2", false, false)
		p.expect("v2", true, false)
	})
}

func TestTheFixOfAHiddenFieldOfAChartGoesAhead(t *testing.T) {
	t.Parallel()

	const file = "chart/templates/all.yaml"

	p := newHidingPair(t, hidingDefinition("values: {tag: v1, mode: m1}"))
	withPrefix := func(prefix string) string {
		return strings.Replace(hidingChart[file], "config: '", "config: '"+prefix, 1)
	}

	p.repo.Push("Break the chart", map[string]string{"chart/Chart.yaml": "{apiVersion: v2, name: app, version: 2.0.0}", file: withPrefix("bad")})
	p.pass(2)
	p.repo.Push("Fix the chart", map[string]string{file: withPrefix("fixed")})
	p.pass(3)
	p.expect("fixed", true, false)
}

func TestAHiddenKeyIsNoRotatedSecret(t *testing.T) {
	t.Parallel()

	files := hidingDefinition("values: {tag: v1}")
	files["addons/app.yaml"] = strings.Replace(files["addons/app.yaml"], "valuesFrom: [", "valuesFrom: [{configMapRef: {name: settings, key: mode}, targetPath: mode}, ", 1)
	p := newHidingPair(t, files)

	set := func(kind, name, key, value string) {
		p.production.setKey(kind, name, key, value)
		p.production.render(p.production.app())
		p.pass(2)
	}

	set("Secret", "login", "password", "rotated-password")
	p.expect("rotated-password", true, false)

	p.production.setKey("Secret", "login", "password", "second-password")
	set("ConfigMap", "settings", "mode", "untested")
	p.expect("untested", false, true)

	set("Secret", "login", "password", "another-password")
	p.repo.Push("Change the tag", map[string]string{"addons/app.yaml": strings.Replace(files["addons/app.yaml"], "v1", "v2", 1)})
	p.pass(3)
	p.expect("untested", false, true)
}

func TestAChartNeedsTheValuesThatStagingGotWithIt(t *testing.T) {
	t.Parallel()

	const oldChart, newChart = "git: {path: chart}", "git: {path: next}"

	definition := func(source, override string) map[string]string {
		files := hidingDefinition("values: {tag: v1}", "overrides: [{clusters: [staging], "+override+"}]")
		files["addons/app.yaml"] = strings.Replace(files["addons/app.yaml"], oldChart, source, 1)

		return files
	}

	for before, goes := range map[string]bool{"values: {mode: m1}": false, "values: {other: migrated}": true} {
		files := definition(oldChart, before)
		files["next/Chart.yaml"] = "{apiVersion: v2, name: app, version: 2.0.0}"
		files["next/templates/all.yaml"] = strings.Replace(hidingChart["chart/templates/all.yaml"], "other: '", "other: 'next-", 1)
		p := newHidingPair(t, files)
		p.production.approves = func(wire.AddonHold, string) bool { return true }
		p.pass(1)
		p.production.approves = nil

		p.repo.Push("Try the chart in staging", definition(oldChart, newChart+", values: {other: migrated}"))
		p.pass(3)
		p.repo.Push("Use the chart everywhere", definition(newChart, "values: {other: migrated}"))
		p.pass(3)
		p.expect("next-", goes, !goes)
	}
}

func TestARollbackDoesNotFailTheRestoredRelease(t *testing.T) {
	t.Parallel()

	p := newHidingPair(t, hidingDefinition("values: {tag: v1}"))
	p.setWindow(false)

	p.define("values: {tag: v2}")
	p.pass(3)
	p.define("values: {tag: v2, other: bad}")
	p.pass(1.5)
	p.staging.setHealth(addons.HealthProgressing)
	p.pass(0.5)
	p.staging.setHealth(addons.HealthHealthy)

	p.define("values: {tag: v2}")
	p.setWindow(true)
	p.pass(4)
	p.expect("v2", true, false)
}

func TestAVariableThatChoosesAnotherChartAsks(t *testing.T) {
	t.Parallel()

	const definition = "{name: app, namespace: default, clusters: all, helm: {repo: %q, chart: parts, version: '${{ cluster.domain }}'}}"

	p := newHidingPair(t, map[string]string{
		"clusters.yaml":   clustersWith("staging", "1.0.0", "production", "1.0.1-bad"),
		"addons/app.yaml": fmt.Sprintf(definition, serveParts(t, 3)),
	})

	if hold := p.production.status.Hold; len(p.production.ran) > 0 || !addons.HoldCause(hold.Cause).Asks() {
		t.Errorf("production ran %v, and has the hold %+v; want a question", p.production.ran, hold)
	}
}

package proposals_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	chartYAML = "{apiVersion: v2, name: web, version: 1.0.0}"
	// chartDefinition has room between its values, so that changes to two of them merge.
	chartDefinition = "name: web\nnamespace: default\ngit: {path: chart}\nprune: true\nvalues:\n  memory: 2Gi\n  word: one\n  ingress: true\n"
	chartTemplate   = `{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, data: {memory: {{ .Values.memory }}, word: {{ .Values.word }}}}
{{- if and .Values.ingress (.Capabilities.APIVersions.Has "networking.k8s.io/v1/Ingress") (eq .Capabilities.KubeVersion.Minor "31") }}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: storefront}}
{{- end }}
`
	unknown   = "Not shown"
	noChanges = "changes no object"
)

var action = regexp.MustCompile(`(?m)^(create|update|delete|retain|replace|refuse|hook) +(\w+)\S* ([^\s:]+)`)

func newChartWorld(t *testing.T, moreObjects string) *world {
	w := newWorld(t, forges["github"], false)
	w.Push("Use a chart", map[string]string{"addons/web.yaml": chartDefinition, "chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": chartTemplate + moreObjects})

	return w
}

func changed(replacements ...string) string {
	return strings.NewReplacer(replacements...).Replace(chartDefinition)
}

// actions returns the entries of a pull request's lists, in their order and without API groups.
func (w *world) actions(number int) string {
	var all []string
	for _, m := range action.FindAllStringSubmatch(w.pull(number).description, -1) {
		all = append(all, strings.Join(m[1:], " "))
	}

	return strings.Join(all, ", ")
}

func TestDescriptionLeadsWithDeletionsAndHooks(t *testing.T) {
	w := newChartWorld(t, `---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: web}, roleRef: {name: {{ .Values.word }}}}
{{- range list "pre-install" "post-upgrade" "pre-delete" }}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: {{ . }}, annotations: {helm.sh/hook: {{ . }}}}}
{{- end }}`)

	w.edit("ann", changed("ingress: true", "ingress: false", "one", "two"))
	w.equal(w.actions(1), "refuse RoleBinding default/web, delete Ingress default/storefront, hook Job default/post-upgrade, update ConfigMap default/web")
	w.contains(w.pull(1).description, "cluster: production, Kubernetes v1.31.4")
	w.contains(w.pull(1).description, "into main at "+w.Git("rev-parse", "HEAD"))
	w.lacks(w.pull(1).description, unknown)

	w.edit("ann", changed("one", "two")+"replacePolicy: OnApproval\nskipHooks: true\n")
	w.equal(w.actions(1), "replace RoleBinding default/web, update ConfigMap default/web")

	w.edit("ann", chartDefinition+"# a comment\n")
	w.contains(w.pull(1).description, noChanges)

	w.proposed(w.Remove(t.Context(), editWeb, true))
	w.equal(w.actions(2), "delete ConfigMap default/web, delete Ingress default/storefront, delete RoleBinding default/web, hook Job default/pre-delete")
	w.contains(w.pull(2).description, "including any that a sync adds before then")

	w.proposed(w.Remove(t.Context(), editWeb, false))
	w.equal(w.actions(3), "")
	w.lacks(w.pull(3).description, "the uninstall deletes")
}

func TestDescriptionSaysWhetherAForcedJobNeedsApproval(t *testing.T) {
	w := newChartWorld(t, `---
{apiVersion: batch/v1, kind: Job, metadata: {name: migrate, annotations: {kustomize.toolkit.fluxcd.io/force: enabled}},
  spec: {template: {spec: {containers: [{name: main, image: {{ .Values.word }} }]}}}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: web}, roleRef: {name: "{{ eq .Values.word "three" }}"}}`)

	w.edit("ann", changed("one", "two"))
	w.contains(w.pull(1).description, "a hook reruns a Job")

	w.edit("ann", changed("one", "two")+"replacePolicy: OnApproval\n")
	w.contains(w.pull(1).description, "needs an approval only while it is running")

	w.edit("ann", changed("one", "three")+"replacePolicy: OnApproval\n")
	w.lacks(w.pull(1).description, "only while it is running")
}

func TestDescriptionThatIsCutNamesTheCommandForTheRest(t *testing.T) {
	const command = `fairlead addon check addons --against "$(git merge-base HEAD origin/main)"`

	w := newChartWorld(t, `{{ if eq .Values.word "many" }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: many}, data: { {{ range until 8000 }}key{{ . }}: value, {{ end }} }}
{{ end }}`)

	w.edit("ann", changed("one", "two"))
	w.lacks(w.pull(1).description, command)

	w.edit("ann", changed("one", "many"))
	w.contains(w.pull(1).description, command)
}

func TestDescriptionStartsFromTheRunningRevision(t *testing.T) {
	w := newChartWorld(t, `{{- if .Release.IsInstall }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: first}}
{{- end }}
{{- if .Capabilities.APIVersions.Has "own.example/v1" }}
---
{apiVersion: own.example/v1, kind: Own, metadata: {name: own}}
{{- end }}
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: owns.own.example}, spec: {group: own.example, names: {kind: Own}, versions: [{name: v1}]}}`)

	w.edit("ann", changed("one", "two"))
	w.equal(w.actions(1), "delete ConfigMap default/first, update ConfigMap default/web, create Own default/own")

	w.setRevision(2)
	w.poll()
	w.equal(w.actions(1), "update ConfigMap default/web")
}

func TestDescriptionListsOnlyTheRandomValuesThatChange(t *testing.T) {
	w := newChartWorld(t, `{{- $old := (lookup "v1" "Secret" .Release.Namespace "retained").data }}
{{- if and .Release.IsUpgrade (not $old) }}{{ fail "provide the current password" }}{{ end }}
---
{apiVersion: v1, kind: Secret, metadata: {name: retained}, data: {key: {{ (default dict $old).key | default (randAlphaNum 12 | b64enc) }}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: regenerated}, data: {key: a{{ randAlphaNum 12 }}}}`)
	w.setRevision(4)

	w.edit("ann", changed("one", "two"))
	w.equal(w.actions(1), "update ConfigMap default/web, update ConfigMap default/regenerated")

	// Without new values, the sync reuses its render.
	w.edit("ann", chartDefinition+"title: Web\n")
	w.equal(w.actions(1), "")
}

func (w *world) setRevision(revision int32) {
	var a addons.Addon

	w.must(w.Client.Get(w.t.Context(), client.ObjectKey{Name: "web"}, &a))
	a.Status.ReleaseRevision = revision
	w.must(w.Client.Update(w.t.Context(), &a))
}

func TestDescriptionFollowsTheBranch(t *testing.T) {
	w := newChartWorld(t, "")
	proposal := w.edit("ann", changed("ingress: true", "ingress: false"))

	// The proposal's own text still has 2Gi, but its merge does not cut the memory.
	tip := w.Push("Raise the memory", map[string]string{"addons/web.yaml": changed("2Gi", "4Gi")})
	w.poll()
	w.equal(w.actions(1), "delete Ingress default/storefront")
	w.contains(w.pull(1).description, tip)

	w.Push("Change another add-on", map[string]string{"addons/other.yaml": strings.Replace(web, "web", "other", 1)})
	w.poll()
	w.contains(w.pull(1).description, tip)

	w.Push("Rename the Ingress", map[string]string{"chart/templates/a.yaml": strings.Replace(chartTemplate, "storefront", "shop", 1)})
	w.poll()
	w.equal(w.actions(1), "delete Ingress default/shop")

	w.Push("Change the same line", map[string]string{"addons/web.yaml": changed("ingress: true", "ingress: 1")})
	w.equal(w.poll()[0].Conflict, "addons/web.yaml")
	w.contains(w.pull(1).description, "conflicts with main in addons/web.yaml")
	w.equal(w.actions(1), "")
	w.equal(w.edit("ann", changed("ingress: true", "ingress: 0")).Conflict, "addons/web.yaml")

	// A person resolves the conflict, and changes the chart too.
	w.Git("fetch")
	w.Git("switch", proposal.Branch)
	w.Git("merge", "--no-edit", "-X", "ours", "main")
	w.Push("Change the chart", map[string]string{"chart/templates/b.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: added}}"})
	w.equal(w.poll()[0].Conflict, "")
	w.equal(w.actions(1), "delete Ingress default/shop, create ConfigMap default/added")
	w.contains(w.pull(1).description, "also changes chart/templates/b.yaml")
}

func TestFailedRefreshIsAWarningUntilItSucceeds(t *testing.T) {
	w := newChartWorld(t, "")
	w.edit("ann", changed("ingress: true", "ingress: false"))
	tip := w.Push("Raise the memory", map[string]string{"addons/web.yaml": changed("2Gi", "4Gi")})

	w.locked(func() { w.failures = []failure{{http.StatusBadGateway, ""}} })
	w.contains(w.poll()[0].Warning, "may be out of date")
	w.equal(w.poll()[0].Warning, "")
	w.contains(w.pull(1).description, tip)
}

func TestClosedPullRequestCanBeReopenedForADay(t *testing.T) {
	w := newChartWorld(t, "")
	proposal := w.edit("ann", changed("one", "two"))
	setState := func(state string) { w.locked(func() { w.pulls[0].state = state }) }

	setState(`"state":"closed"`)
	w.equal(len(w.poll()), 0)

	setState(w.forge.open)
	w.equal(w.poll()[0], proposal)

	setState(`"state":"closed"`)
	w.poll()
	w.equal(w.edit("ann", changed("one", "three")).URL, "https://host.example/2")

	w.now = w.now.Add(24 * time.Hour)
	w.poll()
	w.equal(len(w.gitSync(nil).Annotations), 1)
}

func TestDescriptionListsEffectsThatLeaveTheRenderUnchanged(t *testing.T) {
	w := newChartWorld(t, "{{/* Helm's type has this method. */}}# {{ .Capabilities.Copy.KubeVersion.Version }}")
	w.Push("Add a CRD", map[string]string{
		"addons/web.yaml":   chartDefinition + "crds: Create\n",
		"chart/crds/a.yaml": "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: as.own.example}}",
	})

	w.edit("ann", chartDefinition+"crds: Apply\n")
	w.equal(w.actions(1), "update CustomResourceDefinition as.own.example")

	w.edit("ann", chartDefinition+"crds: Create\ntest: true\n")
	w.contains(w.pull(1).description, "test    the chart's test hooks")
	w.lacks(w.pull(1).description, noChanges)
}

func TestDescriptionRetainsWhatPeopleWrite(t *testing.T) {
	for name, c := range map[string]struct {
		write   func(report string) string
		reports int
	}{
		"around the report": {func(report string) string {
			return "Before.\r\n" + strings.ReplaceAll(report, "\n", "\r\n") + "\r\nAfter."
		}, 1},
		"inside the report": {func(report string) string { return strings.Replace(report, "update ", "Before. After. ", 1) }, 2},
		"instead of it":     {func(string) string { return "Before. After." }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newChartWorld(t, "")
			w.edit("ann", changed("one", "two"))
			w.locked(func() { w.pulls[0] = pull{"WIP: wait", c.write(w.pulls[0].description), w.forge.open} })

			w.edit("ann", changed("one", "three"))
			w.edit("ann", changed("one", "four"))

			got := w.pull(1)
			w.equal(got.title, "WIP: wait")
			w.equal(strings.Count(got.description, "Computed for"), c.reports)
			w.lacks(got.description, "word: three")

			for _, text := range []string{"Before.", "After.", "+  word: four"} {
				w.contains(got.description, text)
			}
		})
	}
}

func TestDescriptionNamesWhatItDoesNotRead(t *testing.T) {
	const lookup = `{{- if .Values.peek }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: peek}, data: {{ (lookup "v1" "Secret" "system" "values").data | toJson }}}
{{- end }}{{ if .Values.require }}{{ required "no class" (lookup "storage.k8s.io/v1" "StorageClass" "" "").items }}{{ end }}`

	w := newChartWorld(t, lookup)

	for addition, want := range map[string]string{
		"  peek: true\n":    "the chart looks up Secret system/values",
		"  require: true\n": "the chart looks up StorageClass",
		"valuesFrom: [{secretRef: {name: values}}]\n":              "valuesFrom: Secret values is not read",
		"substitute: {from: [{configMapRef: {name: settings}}]}\n": "substitute.from: ConfigMap settings is not read",
		"removeKubectlFields: true\n":                              "a setting changes how live objects",
	} {
		w.edit("ann", chartDefinition+addition)

		got := w.pull(1).description
		first, _, _ := strings.Cut(got, "</details>")
		w.contains(first, unknown)
		w.contains(first, want)
		w.lacks(got, noChanges)
		w.lacks(got, "canary")
		w.lacks(w.actions(1), "refuse")
	}

	w.Push("Stop pruning", map[string]string{"addons/web.yaml": changed("prune: true", "prune: false")})
	w.edit("bob", chartDefinition)
	w.contains(w.pull(2).description, "deletes the objects that earlier syncs have retained")
	w.contains(w.pull(2).description, "setting prune: unset -> true")
}

func TestCredentialsGoOnlyWhereMergedDefinitionsSendThem(t *testing.T) {
	w := newWorld(t, forges["github"], false)
	definition := func(source string) string { return "name: web\nnamespace: default\n" + source + "\n" }
	private := func(repo, path string) string {
		return definition(fmt.Sprintf("git: {repo: '%s/o/%s.git', path: %s, credentialsSecretRef: {name: git}}", w.host, repo, path))
	}

	w.Push("Use a private repository", map[string]string{
		"addons/web.yaml":             private("private", "v1"),
		"remote/kustomization.yaml":   fmt.Sprintf("resources: ['%s/o/new.git//v2']", w.host),
		"dependent/Chart.yaml":        fmt.Sprintf("{apiVersion: v2, name: web, version: 1.0.0, dependencies: [{name: a, version: 1.0.0, repository: '%s/charts'}]}", w.host),
		"dependent/templates/cm.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}}",
	})

	w.edit("ann", private("private", "v2"))
	w.equal(w.actions(1), "update Secret default/web, update ConfigMap default/web")
	w.lacks(w.pull(1).description, unknown)

	login := "{name: git}"
	for _, c := range [][2]string{
		{private("new", "v2"), "Secret git is not sent to " + w.host + "/o/new.git"},
		{private("private", "remote"), "no credentials are sent to the new remote base"},
		{private("private", "v2") + "serviceAccountRef: {namespace: team, name: deployer}\n", "Secret git is not sent to"},
		{definition(fmt.Sprintf("helm: {repo: '%s/charts', chart: a, version: 1.0.0, credentialsSecretRef: %s}", w.host, login)), "Secret git is not sent to"},
		{definition(fmt.Sprintf("git: {path: dependent, dependencies: {credentials: [{repo: '%s/charts', secretRef: %s}]}}", w.host, login)), "Secret git is not sent to"},
		{definition(fmt.Sprintf("git: {repo: %q, path: v2}", w.Remote)), "no merged definition uses that local repository"},
	} {
		w.edit("ann", c[0])
		w.contains(w.pull(1).description, c[1])
		w.lacks(w.pull(1).description, "t0ken")
		w.equal(w.actions(1), "")
	}

	w.locked(func() {
		for _, path := range w.logins {
			w.equal(path, "/o/private")
		}
	})
}

func TestDescriptionQuotesItsCommandForTheShell(t *testing.T) {
	const command = `fairlead addon check 'my addons' --against "$(git merge-base HEAD origin/main)" --clusters-file 'bob'\''s $clusters.yaml'`

	w := newChartWorld(t, `{{ if eq .Values.word "many" }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: many}, data: { {{ range until 8000 }}key{{ . }}: value, {{ end }} }}
{{ end }}`)
	w.Push("Use another folder", map[string]string{"my addons/web.yaml": chartDefinition})

	var g addons.GitSync
	w.must(w.Client.Get(t.Context(), client.ObjectKey{Name: "main"}, &g))

	g.Spec.Path = "my addons"
	g.Spec.ClustersFile = "bob's $clusters.yaml"
	w.must(w.Client.Update(t.Context(), &g))

	w.edit("ann", changed("one", "many"))
	w.contains(w.pull(1).description, command)
}

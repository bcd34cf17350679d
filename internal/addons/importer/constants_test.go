package importer_test

import (
	"strings"
	"testing"
)

const (
	fluxSource = "{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: flux-system, namespace: flux-system}, spec: {url: 'https://git.example/a'}}"
	gitRemote  = "-- .git/config --\n[remote \"origin\"]\nurl = https://git.example/a\n-- .git/HEAD --\nref: refs/heads/main\n"
)

func TestAVariableIsRetainedOrNamed(t *testing.T) {
	const (
		withCheckout = "-f saved.yaml --checkout ."
		settings     = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: flux-system}, data: {DOMAIN: old.example, COUNT: '3', VERSION: 2.0.0}}"
		secret       = "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: flux-system}, stringData: {KEY: canary}}" // #nosec G101 -- test data
	)

	root := kustomizationText("root", "root", "postBuild: {substituteFrom: [{kind: ConfigMap, name: settings}, {kind: Secret, name: s}]}")
	asFluxApplies := strings.NewReplacer("$$", "$", "${UNDEFINED}", "", "${DOMAIN}", "old.example", "'${COUNT}'", "3", "${VERSION}", "2.0.0", "${KEY}", "canary", "${TIER:=free}", "free",
		"metadata: {", "metadata: {labels: {kustomize.toolkit.fluxcd.io/name: root, kustomize.toolkit.fluxcd.io/namespace: flux-system}, ")
	running := func(written string) string {
		return gitRemote + archived("root/a.yaml", written) + archived("saved.yaml", kubectlList(fluxSource, settings, secret, root, asFluxApplies.Replace(written)))
	}
	inFiles := func(written string) string {
		return gitRemote + archived("root/a.yaml", written) + archived("root.yaml", strings.Join([]string{fluxSource, settings, secret, root}, "\n---\n"))
	}

	values := releaseText("values: {host: 'web.${DOMAIN}', literal: old.example, count: '${COUNT}', key: '${KEY}', tier: '${TIER:=free}', shell: '$${HOME}'}")
	elsewhere := strings.NewReplacer("1.0.0", "'${VERSION}'", "charts.example", "${DOMAIN}").Replace(releaseText(""))
	named := []string{"${VERSION}, from spec.chart of HelmRelease web/web", "${DOMAIN}, from spec.url of HelmRepository web/charts", "version: 2.0.0"}
	child := kustomizationText("child", "child", "postBuild: {substitute: {HOST: '${DOMAIN}'}}")
	image := func(name string) string {
		return running(releaseText("postRenderers: [{kustomize: {images: [{name: '" + name + "', newTag: '${VERSION}'}]}}]"))
	}

	runCases(t, map[string]importCase{
		"values": {
			archive: running(values), args: withCheckout, lacks: []string{"canary", "current value"},
			has: []string{"host: web.${DOMAIN}", "literal: old.example", "count: ${COUNT}", "key: ${KEY}", "${TIER:=free}", "$${HOME}", "name: settings"},
		},
		"a checkout that differs from the cluster": {
			archive: running(values) + archived("root/a.yaml", strings.Replace(values, "web.$", "next.$", 1)), args: withCheckout,
			has: []string{"host: web.old.example", "key: ${KEY}", "${COUNT}, ${DOMAIN}, ${TIER}, from spec.values"}, lacks: []string{"canary", "next."},
		},
		"an undefined variable": {
			archive: running(releaseText("values: {host: 'web${UNDEFINED}.${DOMAIN}'}")), args: withCheckout,
			has: []string{"host: web.old.example", "${UNDEFINED}, ${DOMAIN}, from spec.values"},
		},
		"no checkout": {
			archive: running(values), args: "-f saved.yaml", has: []string{"if HelmRelease web/web has ${COUNT}, ${DOMAIN} in git"}, lacks: []string{"canary"},
		},
		"a ConfigMap that was not saved": {
			archive: archived("saved.yaml", kubectlList(fluxSource, secret, root, asFluxApplies.Replace(values))), args: "-f saved.yaml",
			has: []string{"ConfigMap flux-system/settings was not found, so any of its variables"},
		},
		"an account that may not read the ConfigMap": {
			archive: running(releaseText("serviceAccountName: team, values: {host: '${DOMAIN}'}")), args: withCheckout,
			has: []string{"${DOMAIN}, from spec.values"}, lacks: []string{"substitute:"},
		},
		"a version and a source":          {archive: running(elsewhere), args: withCheckout, has: named},
		"a version and a source in files": {archive: inFiles(elsewhere), has: named},
		"an image":                        {archive: image("${DOMAIN}/web"), args: withCheckout, has: []string{"newTag: ${VERSION}", "${DOMAIN}, from spec.postRenderers"}},
		"an image with a secret name":     {archive: image("${KEY}/web"), args: withCheckout, has: []string{"has a value from a Secret"}, lacks: []string{"canary"}},
		"a Kustomization": {
			archive: running(child) + archived("child/a.yaml", configMapText("")), args: withCheckout,
			has: []string{"${DOMAIN}, from spec.postBuild of Kustomization flux-system/child"},
		},
		"a parent without an add-on": {
			archive: inFiles(child) + archived("child/a.yaml", releaseText("values: {host: '${HOST}'}")),
			has:     []string{"host: ${HOST}", "${DOMAIN}, from spec.postBuild of Kustomization flux-system/child"},
		},
	})
}

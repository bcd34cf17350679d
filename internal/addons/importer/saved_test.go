package importer_test

import (
	"strings"
	"testing"
)

// kubectlList formats objects as kubectl get does, with the uid that the API server sets.
func kubectlList(objects ...string) string {
	list := "apiVersion: v1\nkind: List\nitems:\n"
	for _, o := range strings.Split(strings.Join(objects, "\n---\n"), "\n---\n") {
		list += "- " + strings.ReplaceAll(strings.Replace(o, "metadata: {", "metadata: {uid: a1, ", 1), "\n", "\n  ") + "\n"
	}
	return list
}

func TestSavedObjectsAreAClusterImport(t *testing.T) {
	const source = "{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: flux-system, namespace: flux-system}, spec: {url: 'https://git.example/a'}}"
	remote := archived(".git/config", "[remote \"origin\"]\nurl = git@git.example:a.git") + archived(".git/HEAD", "ref: refs/heads/main")
	app := remote + archived("saved.yaml", kubectlList(applicationText("web", "path: web")))
	parent := kustomizationText("web", "web", "postBuild: {substituteFrom: [{kind: Secret, name: s, optional: true}]}") +
		"status: {inventory: {entries: [{id: web_web_helm.toolkit.fluxcd.io_HelmRelease}]}}"
	flux := archived("saved.yaml", kubectlList(source, parent, releaseText("values: {host: canary.example}")))
	secret := func(data string) string {
		return archived("secret.yaml", kubectlList("{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: flux-system}, stringData: {"+data+"}}"))
	}
	runCases(t, map[string]importCase{
		"beside a checkout": {
			archive: app + archived("web/cm.yaml", configMapText("")) + archived("other.yaml", releaseText("")), args: "-f saved.yaml -f .",
			has: []string{"1 ready, 0 blocked, 0 skipped", "git:\n  path: web\n", "kubectl -n argocd"}, lacks: []string{"preview"},
		},
		"a checkout that lacks the folder": {archive: app, args: "-f saved.yaml --checkout .", has: []string{"0 ready", "no such folder"}},
		"an unrelated checkout":            {archive: app + archived(".git/config", ""), args: "-f saved.yaml --checkout .", has: []string{"CHECKOUT was not read"}},
		"a saved Secret": {
			archive: flux + secret("HOST: canary.example"), args: "-f saved.yaml -f secret.yaml", has: []string{"host: ${HOST}"}, lacks: []string{"canary"},
		},
		"a Secret that was not saved": {archive: flux, args: "-f saved.yaml", has: []string{"Secret flux-system/s was not found"}, lacks: []string{"canary"}},
		"a PGP key": {
			archive: archived("saved.yaml", kubectlList(source, kustomizationText("web", "web", "decryption: {provider: sops, secretRef: {name: s}}"))) + secret("key.asc: a"),
			args:    "-f saved.yaml -f secret.yaml", has: []string{"decryption:\n  keyService: true\n"},
		},
		"appended lists": {archive: archived("saved.yaml", kubectlList(source)+kubectlList(plainApp)), args: "-f saved.yaml", has: []string{"separate the outputs"}},
	})
}

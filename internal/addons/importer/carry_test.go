package importer_test

import "testing"

func TestSettingsAreCarriedOver(t *testing.T) {
	const check = "healthCheckExprs: [{apiVersion: a.example/v1, kind: Database, current: status.up}]"
	release := func(more string) string { return archived("web/web.yaml", releaseText(more)) }
	plugin := archived("a.yaml", applicationText("web", "path: web, plugin: {name: with-helm}")) + archived("web/cm.yaml", configMapText(""))
	encrypted := func(decryption, keys string) string {
		return archived("ks.yaml", kustomizationText("web", "web", "decryption: {provider: sops, "+decryption+"}")) +
			archived("web/s.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nsops: {"+keys+", mac: 'ENC[AES256_GCM,data:a]'}")
	}
	const age = "age: [{recipient: a, enc: '-----BEGIN AGE ENCRYPTED FILE-----'}]"
	runCases(t, map[string]importCase{
		"health checks":          {archive: release(check), has: []string{"healthChecks:\n- apiVersion: a.example/v1\n  kind: Database\n  current: status.up\n"}},
		"a parent's":             {archive: release("") + archived("ks.yaml", kustomizationText("web", "web", check)), has: []string{"1 ready", "current: status.up"}},
		"Lua health checks":      {archive: archived("a.yaml", plainApp) + archived("cm.yaml", configMapText("resource.customizations.health.a_B: lua")), has: []string{"Lua health checks"}},
		"tests":                  {archive: release("test: {enable: true, timeout: 1m}"), has: []string{"\ntest: true\n"}},
		"tests that may fail":    {archive: release("test: {enable: true, ignoreFailures: true}"), has: []string{"tests are not run"}, lacks: []string{"\ntest: true"}},
		"a literal value":        {archive: release("valuesFrom: [{kind: Secret, name: s, targetPath: a, literal: true}]"), has: []string{"literal: true"}},
		"two values documents":   {archive: archived("a.yaml", applicationText("web", `chart: web, helm: {values: "a: 1\n---\nb: 2"}`)), has: []string{"only the first YAML document"}},
		"an undeclared plugin":   {archive: plugin, has: []string{"0 ready", "--kustomize-plugin 'with-helm'"}},
		"a declared plugin":      {archive: plugin + archived("web/kustomization.yaml", "resources: [cm.yaml]"), args: "-f . --kustomize-plugin with-helm", has: []string{"1 ready"}},
		"a wrong declaration":    {archive: plugin, args: "-f . --kustomize-plugin with-helm", has: []string{"web has no kustomization"}},
		"an age key":             {archive: encrypted("secretRef: {name: key}", age), has: []string{"1 ready", "name: key"}, lacks: []string{"keyService"}},
		"a PGP key":              {archive: encrypted("secretRef: {name: key}", "pgp: [{fp: a}]"), has: []string{"1 ready", "decryption:\n  keyService: true\n"}, lacks: []string{"secretRef"}},
		"a cloud key":            {archive: encrypted("", "kms: [{arn: a}]"), has: []string{"1 ready", "decryption:\n  keyService: true\n"}},
		"Renovate":               {archive: archived("a.yaml", plainApp) + archived(".github/renovate.json5", "{}"), has: []string{"Renovate (.github/renovate.json5)"}},
		"an Azure DevOps URL":    {archive: archived("a.yaml", gitApp("https://org@dev.azure.com/org/p/_git/a")), has: []string{"1 ready"}},
		"a password in the URL":  {archive: archived("a.yaml", gitApp("https://me:canary@git.example/a")), has: []string{"0 ready"}, lacks: []string{"canary"}},
		"SSH without its scheme": {archive: archived("a.yaml", gitApp("git@git.example/a")), has: []string{"repo: ssh://git@git.example/a"}},
	})
}

func gitApp(url string) string {
	return "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: web}, spec: {source: {repoURL: '" + url + "', path: elsewhere}}}"
}

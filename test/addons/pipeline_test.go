//go:build verify

package addons_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"filippo.io/age"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// rendersFluxLayout installs a chart with a folder that needs decryption and substitution.
func rendersFluxLayout(e env) {
	const password, domain = "c4nary-password", "c4nary.example.com"
	key, err := age.GenerateX25519Identity() //nolint:staticcheck // most users have X25519 keys
	e.must(err)
	e.kubectl("create", "secret", "generic", "age", "--from-literal=age.agekey="+key.String())
	e.kubectl("create", "secret", "generic", "variables", "--from-literal=DOMAIN="+domain)
	spec, _ := e.serve("testdata/charts/random-secret")
	spec.Source.Git = e.repository("flux-layout").Source.Git
	dir := spec.Source.Git.Repo
	encrypt := func(password string) {
		file := filepath.Join(dir, "db.env")
		e.must(os.WriteFile(file, []byte("PASSWORD="+password+"\n"), 0o600))
		e.run("sops", "encrypt", "--in-place", "--age", key.Recipient().String(), file)
		e.commit(dir)
	}
	encrypt(password)
	spec.Values, spec.Omit = "note: ${DOMAIN}", []addons.PatchTarget{{Kind: "HelmRelease"}}
	spec.Decryption = &addons.Decryption{SecretRef: addons.DataRef{Name: "age", Namespace: e.name}}
	spec.Substitute = &addons.Substitute{From: []addons.VariablesSource{{SecretRef: &addons.DataRef{Name: "variables", Namespace: e.name}}}}
	e.install(spec)
	e.wantFields(snapshot{"ConfigMap note .data.note": domain, "ConfigMap site .data.host": "www." + domain, "ConfigMap db .data.PASSWORD": password})

	e.kubectl("patch", "configmap", "db", "-p", `{"data":{"PASSWORD":"drifted"}}`)
	e.awaitField("ConfigMap db .data.PASSWORD", password)

	encrypt("c4nary-rotated")
	e.run("git", "-C", dir, "tag", "second")
	waiting := e.edit(`{"spec":{"manualSync":true,"source":{"git":{"revision":"second"}}}}`, addons.PhaseOutOfSync)
	status, err := json.Marshal(waiting)
	e.must(err)
	if strings.Contains(string(status), "c4nary") || !strings.Contains(string(status), "PASSWORD") {
		e.Errorf("the plan shows a secret, or lacks the change: %s", status)
	}
	e.approve(waiting)
	e.wantFields(snapshot{"ConfigMap db .data.PASSWORD": "c4nary-rotated"})

	e.edit(fmt.Sprintf(`{"spec":{"manualSync":false,"adopt":true,"allowAdoptChanges":true,"namespaceMetadata":{"labels":{"tier":%q}}}}`, e.name), addons.PhaseSynced)
	out, _ := e.kubectlOutput("get", "namespace", "--selector=tier="+e.name, "--output=name")
	e.contains(out, "namespace/"+e.name)
}

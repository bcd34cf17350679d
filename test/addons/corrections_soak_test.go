//go:build soak

package addons_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// correctedChart prints the value v. Its random value and its hook show whether there was an upgrade.
const correctedChart = `apiVersion: v1
kind: ConfigMap
metadata: {name: out}
data: {v: {{ toString .Values.v | quote }}, tag: {{ .Values.tag | quote }}, random: {{ randAlpha 9 | quote }}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: hook, annotations: {helm.sh/hook: post-upgrade}}
`

// A correction is an add-on whose value v is `old` with 8e9e853, and `now` with the current binary.
type correction struct{ definition, old, now string }

var corrections = map[string]correction{
	"quoted":    {`values: {v: "${ID}"}`, "1402433619", "012345670123"},
	"comment":   {`values: {v: "${PASSWORD}"}`, "abcd", "abcd #efgh"},
	"sops":      {"valuesFiles: [tag.yaml, sops.yaml]", "pa$w0rd", "pa$$w0rd"},
	"documents": {"valuesFiles: [tag.yaml, documents.yaml]\nhelmVersion: v4.2.0", "first", "second"},
	"nulls":     {"values: {v: {a: 1}}\nhelmVersion: v4.2.0", "map[a:1 unset:<nil>]", "map[a:1]"},
	"folder":    {"git: {path: folder}", "abcd", "abcd #efgh"},
	"number":    {`values: {v: "${PORT}"}`, "8080", "8080"},
	"word":      {`values: {v: "${USER}"}`, "admin", "admin"},
	"unquoted":  {"values:\n  v: ${ID}", "1402433619", "1402433619"},
}

// TestSoakCompatCorrectionsWait installs add-ons whose values 8e9e853 altered. The current binary must not correct
// them without approval, and must not make the others wait.
func TestSoakCompatCorrectionsWait(t *testing.T) {
	compat.Only(compat.V030).Run(t, checkCorrections)
}

func checkCorrections(t *testing.T, release compat.Release) {
	root := newEnv(t).subtest(t, "corrections")
	stop := root.start(localtest.Program(t, release.Program()))
	dir, all := root.correctionsRepository(), map[string]env{}
	for name := range corrections {
		all[name] = root.subtest(t, "corrected-"+name)
	}
	sync := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: root.name}, Spec: addons.GitSyncSpec{Repo: dir}}
	root.must(root.client.Create(t.Context(), sync))
	t.Cleanup(func() { _ = root.client.Delete(context.Background(), sync) })
	root.awaitGitSync(sync, "quoted", func(*addons.Addon) bool { return true })
	before := map[string]snapshot{}
	for name, e := range all {
		e.await("it is installed", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced })
		e.wantFields(snapshot{"ConfigMap out .data.v": corrections[name].old})
		before[name] = e.versions(nil)
	}
	stop()

	root.start(localtest.Fairlead(t))
	root.awaitGitSync(sync, "word", func(a *addons.Addon) bool { return a.Spec.Values == "v: \"${USER}\"\n" })
	for name, e := range all {
		// The chart's null is not an input of the release, so it matters only when the chart is next rendered.
		if s := e.refresh(corrections[name].phase(name != "nulls")); len(s.History) != 1 {
			t.Errorf("%s: the upgrade added to the history: %v", name, s.History)
		}
		e.equal(name+" after the upgrade", before[name], e.versions(nil))
	}

	pinned := root.definedAddon("word").Spec.Source.Git.Revision
	root.must(os.WriteFile(filepath.Join(dir, "tag.yaml"), []byte("tag: ${TAG}-later"), 0o600))
	root.commit(dir)
	root.awaitGitSync(sync, "word", func(a *addons.Addon) bool { return a.Spec.Source.Git.Revision != pinned })
	root.kubectl("-n", root.name, "patch", "secret", "vars", "-p", `{"stringData":{"TAG":"rotated"}}`)
	for name, e := range all {
		c := corrections[name]
		if s := e.refresh(c.phase(true)); s.Phase == addons.PhaseOutOfSync {
			e.contains(s.Message, "read the values differently", "ConfigMap "+e.name+"/out .data.v")
			e.equal(name+" after a commit and a rotation", before[name], e.versions(nil))
			e.approve(e.refresh(addons.PhaseOutOfSync))
		}
		e.wantFields(snapshot{"ConfigMap out .data.v": c.now, "ConfigMap out .data.tag": "rotated-later"})
	}

	root.kubectl("-n", root.name, "patch", "secret", "vars", "-p", `{"stringData":{"TAG":"again"}}`)
	for _, e := range all {
		e.awaitField("ConfigMap out .data.tag", "again-later")
	}
	root.delete(sync)
	for _, e := range all { // the next test's older binary must not see Addons that the current one wrote
		e.remove(false)
	}
}

func (c correction) phase(rendered bool) addons.Phase {
	if rendered && c.old != c.now {
		return addons.PhaseOutOfSync
	}
	return addons.PhaseSynced
}

func (e env) definedAddon(name string) *addons.Addon {
	a := &addons.Addon{}
	e.must(client.IgnoreNotFound(e.client.Get(e.Context(), client.ObjectKey{Name: "corrected-" + name}, a)))
	return a
}

// awaitGitSync refreshes a GitSync until it is idle and the named add-on is as wanted.
func (e env) awaitGitSync(sync *addons.GitSync, name string, ok func(*addons.Addon) bool) {
	e.Helper()
	eventually.Sees(e, "the GitSync writes "+name, timeout, func() (bool, string) { // branch heads are cached for a few seconds
		refresh := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"%d"}}}`, addons.AnnotationRefresh, time.Now().Unix()/2)
		e.must(e.client.Patch(e.Context(), sync, client.RawPatch(types.MergePatchType, refresh)))
		a := e.definedAddon(name)
		_, commit := a.DefinedIn()
		return a.Name != "" && commit == sync.Status.Commit && ok(a), fmt.Sprint(sync.Status, a.Spec)
	})
}

// correctionsRepository commits the definitions of the corrections, and creates their Secrets.
func (e env) correctionsRepository() string {
	key, err := age.GenerateX25519Identity() //nolint:staticcheck // most users have X25519 keys
	e.must(err)
	for name, data := range map[string]map[string]string{
		"age":  {"age.agekey": key.String()},
		"vars": {"ID": "012345670123", "PASSWORD": "abcd #efgh", "PORT": "8080", "USER": "admin", "TAG": "first"},
	} {
		e.must(e.client.Create(e.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: name}, StringData: data}))
	}
	files := map[string]string{
		"chart/Chart.yaml": "apiVersion: v2\nname: c\nversion: 1.0.0\n", "chart/values.yaml": "v: {unset: null}", "chart/templates/a.yaml": correctedChart,
		"tag.yaml": "tag: ${TAG}", "sops.yaml": "v: pa$$w0rd", "documents.yaml": "v: first\n---\nv: second\n",
		"folder/a.yaml": `{apiVersion: v1, kind: ConfigMap, metadata: {name: out}, data: {v: "${PASSWORD}", tag: "${TAG}-later"}}`,
	}
	for name, c := range corrections {
		text := c.definition
		if name != "folder" {
			text += "\ngit: {path: chart}"
		}
		if !strings.HasPrefix(text, "valuesFiles") && name != "folder" {
			text += "\nvaluesFiles: [tag.yaml]"
		}
		files["addons/"+name+".yaml"] = fmt.Sprintf("name: corrected-%s\nnamespace: corrected-%[1]s\n%s\n", name, text) +
			fmt.Sprintf("substitute: {from: [{secretRef: {name: vars, namespace: %s}}]}\ndecryption: {secretRef: {name: age, namespace: %[1]s}}\n", e.name)
	}
	dir := e.teamRepository(files)
	e.run("sops", "encrypt", "--in-place", "--age", key.Recipient().String(), filepath.Join(dir, "sops.yaml"))
	e.commit(dir)
	return dir
}

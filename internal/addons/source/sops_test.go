//go:build verify

package source_test

import (
	"bytes"
	"encoding/base64"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/charts/registrytest"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/sops/sopstest"
	"example.com/fairlead/internal/addons/source"
)

const decryption = "decryption: {secretRef: {name: age}}\n"

func encryptedFiles(t *testing.T, key sopstest.Key) map[string]string {
	t.Helper()
	return map[string]string{
		"app/kustomization.yaml": "resources: [secret.yaml, settings.yaml]\nsecretGenerator: [{name: env, envs: [db.env], options: {disableNameSuffixHash: true}}]\n",
		"app/db.env":             key.Encrypt(t, "db.env", "PASSWORD="+canary+"-env\nPIN=12\n"),
		"app/secret.yaml":        key.Encrypt(t, "a.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {a: "+canary+"-manifest}\n", "--encrypted-regex", "^stringData$"),
		"app/settings.yaml":      key.Encrypt(t, "a.yaml", configMapText("settings", "{a: "+canary+"-settings}"), "--encrypted-regex", "^data$"),
		"values.yaml":            key.Encrypt(t, "a.yaml", "token: "+canary+"-values\n"),
		"chart/Chart.yaml":       chartYAML, "chart/templates/a.yaml": echoValues,
	}
}

func TestDecryptedValuesAreAppliedAndStayMasked(t *testing.T) {
	w, r, key := newFixture(t), newRepo(t), sopstest.NewKey(t)
	files := encryptedFiles(t, key)
	r.commit(files)
	text := "git: {repo: " + r.dir + ", path: chart, manifests: app}\nvaluesFiles: [values.yaml]\n"
	w.wantPermanentError(parseAddon(t, text), "app/secret.yaml is encrypted with SOPS: set decryption")
	a := parseAddon(t, text+decryption)
	w.wantError(a, "spec.decryption.secretRef: Secret "+w.Namespace+"/age does not exist")
	w.secret("age", "age.agekey", key.Identity)
	got := w.mustRender(a)
	encode := func(s string) any { return base64.StdEncoding.EncodeToString([]byte(s)) }
	if diff := cmp.Diff([]any{encode(canary + "-env"), encode(canary + "-manifest"), canary + "-settings", `{"token":"` + canary + `-values"}`}, []any{
		value(t, got, "Secret trade/env", "data", "PASSWORD"), value(t, got, "Secret trade/db", "data", "a"),
		value(t, got, "ConfigMap trade/settings", "data", "a"), value(t, got, "ConfigMap trade/shop", "data", "values"),
	}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	stored, err := manifest.Encode(got.Set)
	w.must(err)
	set, err := manifest.Decode(stored)
	w.must(err)
	if shown := mask.ForSet(set, nil).Leaf(canary + "-settings " + canary + "-values"); shown != "<secret> <secret>" {
		t.Errorf("the stored render masks only %q", shown)
	}
	r.commit(map[string]string{"values.yaml": key.Encrypt(t, "a.yaml", "token: rotated-token\n")})
	if next := w.mustRender(a, got.Render); mask.New(next.Secrets).Leaf(canary+"-values") != mask.Masked {
		t.Error("the replaced value is not masked")
	}
	r.commit(map[string]string{"values.yaml": files["values.yaml"], "chart/templates/a.yaml": "{{ fail .Values.token }}"})
	w.wantError(a, "<secret>")
	r.commit(map[string]string{"app/secret.yaml": strings.Replace(files["app/secret.yaml"], "name: db", "name: other", 1)})
	w.wantPermanentError(a, "decrypt app/secret.yaml with SOPS: MAC mismatch")
}

func TestTheFilesOfAnArtifactAreDecrypted(t *testing.T) {
	w := newFixture(t)
	r := registrytest.Serve(t)
	key := sopstest.NewKey(t)
	pushFiles(t, r, "latest", encryptedFiles(t, key))
	w.secret("age", "age.agekey", key.Identity)

	got := w.mustRender(parseAddon(t, "oci: {repo: '"+r.Repo+"', path: app}\n"+decryption))

	plain, _ := value(t, got, "ConfigMap trade/settings", "data", "a").(string)
	if shown := mask.ForSet(got.Set, nil).Leaf(plain); plain != canary+"-settings" || shown != mask.DerivedPlaceholder {
		t.Errorf("the value is %q and is shown as %q, want it decrypted and masked", plain, shown)
	}
}

func TestOfflineRenderPrintsSecretsOnlyOnRequest(t *testing.T) {
	r, key := newRepo(t), sopstest.NewKey(t)
	r.commit(encryptedFiles(t, key))
	for name, tt := range map[string]struct {
		offline            source.Offline
		canaries, warnings int
	}{
		"without a key": {warnings: 4},
		"with a key":    {offline: source.Offline{AgeKeys: []byte(key.Identity)}},
		"on request":    {offline: source.Offline{AgeKeys: []byte(key.Identity), ShowSecrets: true}, canaries: 3},
	} {
		out := r.offline(&tt.offline, "git: {path: chart, manifests: app}\nvaluesFiles: [values.yaml]\n"+decryption)
		text, err := out.Text(true)
		if err != nil || len(out.Set.Objects) != 4 || strings.Count(text, canary) != tt.canaries || len(out.Warnings) != tt.warnings ||
			strings.Contains(text, "PIN: MTI=") != tt.offline.ShowSecrets {
			t.Errorf("%s: %v, warnings %q\n%s", name, err, out.Warnings, text)
		}
	}
}

func TestPreviewDecryptsNothing(t *testing.T) {
	w := newFixture(t)
	r := newRepo(t)
	key := sopstest.NewKey(t)

	r.commit(encryptedFiles(t, key))
	w.secret("age", "age.agekey", key.Identity)

	a := parseAddon(t, "git: {path: chart, manifests: app}\nvaluesFiles: [values.yaml]\n"+decryption)
	preview := source.Preview{Sources: w.Sources}

	running, err := preview.Running(t.Context(), a, os.DirFS(r.dir), 3)
	w.must(err)

	next, err := preview.Next(t.Context(), a, os.DirFS(r.dir), &running.Render)
	w.must(err)

	text, err := manifest.Encode(next.Set)
	if err != nil || len(next.Set.Objects) != 4 || bytes.Contains(text, []byte(canary)) || len(preview.Unknown) != 4 {
		t.Errorf("want 4 objects, no plaintext and 4 unknown files; got %v, %q\n%s", err, preview.Unknown, text)
	}
}

func TestContentChangesOnlyWithTheFilesOfTheAddon(t *testing.T) {
	r, key := newRepo(t), sopstest.NewKey(t)
	r.commit(encryptedFiles(t, key))
	content := func(text string) []byte {
		t.Helper()
		out, err := source.Content(t.Context(), &parseAddon(t, text).Spec, os.DirFS(r.dir))
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	text := "git: {path: chart, manifests: app}\nvaluesFiles: [values.yaml, later.yaml]\nkustomize: {components: [../part], ignoreMissingComponents: true}\n" + decryption
	for name, data := range map[string]string{
		"plain/a.yaml": configMapText("a", "{}"), "later.yaml": "", "values.yaml": "a: b", "chart/values.yaml": "a: b", "app/db.env": key.Encrypt(t, "db.env", "PASSWORD=new\nPIN=12\n"),
		"part/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nnamePrefix: a-\n",
	} {
		before := content(text)
		r.commit(map[string]string{name: data})
		if same := bytes.Equal(before, content(text)); same != (name == "plain/a.yaml") {
			t.Errorf("after a change of %s, the content is the same: %t", name, same)
		}
	}

	// Released versions derive their pins from these bytes.
	chart, chartErr := folder.Chart(t.Context(), os.DirFS(r.dir), "chart")
	const plain = `{"objects":[{"source":"plain/a.yaml","object":{"apiVersion":"v1","data":{},"kind":"ConfigMap","metadata":{"name":"a"}}}]}` + "\n"
	if diff := cmp.Diff([]string{chart.Digest(), plain}, []string{string(content("git: {path: chart}")), string(content("git: {path: plain}"))}); diff != "" || chartErr != nil {
		t.Errorf("%v (-released +now):\n%s", chartErr, diff)
	}
}

// The expected results are those of DecryptResource in Flux's kustomize-controller.
func TestSecretsAreDecryptedAsByFlux(t *testing.T) {
	const secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: out}\n"
	const disabled = "apiVersion: a.test/v1\nkind: Thing\nmetadata: {name: a, annotations: {kustomize.toolkit.fluxcd.io/decrypt: disabled}}\n"
	key := sopstest.NewKey(t)
	config, dotenv := key.Encrypt(t, "a.yaml", "z: pa$$w0rd\na: [1, true, 'yes']\n"), key.Encrypt(t, "a.env", "A=b\n")
	// This is the output of `sops decrypt --output-type json`.
	const asJSON = "{\n\t\"z\": \"pa$$w0rd\",\n\t\"a\": [\n\t\t1,\n\t\ttrue,\n\t\t\"yes\"\n\t]\n}\n"
	holding := func(name, file string) string {
		return secret + "data: {" + name + ": " + base64.StdEncoding.EncodeToString([]byte(file)) + "}"
	}
	for name, tt := range map[string]struct{ file, text, key, want, warning string }{
		"a file in data":   {"a.yaml", holding("c.yaml", config), "c.yaml", key.Decrypt(t, "a.yaml", config), ""},
		"a binary file":    {"a.yaml", holding("c", key.Encrypt(t, "a.bin", "raw\n")), "c", "raw\n", ""},
		"YAML as JSON":     {"a.yaml", holding("c.json", config), "c.json", asJSON, ""},
		"dotenv as JSON":   {"a.yaml", holding("c.json", dotenv), "c.json", "A=b\n", "Secret out, key c.json keeps the format"},
		"a generator":      {"kustomization.yaml", "secretGenerator: [{name: out, files: [c.json=../c.yaml], options: {disableNameSuffixHash: true}}]", "c.json", asJSON, ""},
		"a known variable": {"a.yaml", key.Encrypt(t, "a.yaml", secret+"stringData: {v: 'www.${A}'}"), "v", "www.b", "the decrypted value is changed"},
		"decrypt disabled": {"a.yaml", key.Encrypt(t, "a.yaml", disabled+"stringData: {v: a}", "--encrypted-regex", "^stringData$"), "v", "ENC[", ""},
	} {
		o := source.Offline{AgeKeys: []byte(key.Identity), ShowSecrets: true}
		out, err := o.Render(t.Context(), parseAddon(t, "git: {path: app}\nsubstitute: {values: {A: b}}\n"+decryption), filesOf(map[string]string{"app/" + tt.file: tt.text, "c.yaml": config}))
		got, _, _ := strings.Cut(arrived(out.Set.Objects, tt.key), "AES256")
		if report := strings.Join(out.Warnings, "; "); err != nil || got != tt.want || !strings.Contains(report, tt.warning) || (report == "") != (tt.warning == "") {
			t.Errorf("%s: got %q, %q and %v, want %q and %q", name, got, report, err, tt.want, tt.warning)
		}
	}
}

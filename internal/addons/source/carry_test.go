package source_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

func markApplied(a *addons.Addon, r source.Rendered) *addons.Addon {
	a.Status = addons.AddonStatus{Adopted: true, AppliedHash: r.Content, ReleaseRevision: 1}
	return a
}

func TestRandomValueIsPreservedOnlyIfSafe(t *testing.T) {
	const head = `{{ $host := (lookup "v1" "ConfigMap" .Values.from "host").data.v }}{{ $r := randAlphaNum 12 }}
apiVersion: v1
kind: Secret
metadata: {name: s}
stringData:
  host: {{ $host }}
  `
	for name, tt := range map[string]struct {
		fields    string
		uncertain bool
	}{
		"independent":            {`v: "user:{{ $r }}@{{ randNumeric 4 }}/{{ uuidv4 }}"`, false},
		"time":                   {`v: "at {{ now }}"`, false},
		"certificate":            {`v: {{ (genSelfSignedCertWithKey "x" nil (list "fixed") 1 (genPrivateKey "ecdsa")).Cert | quote }}`, false},
		"new and independent":    {"v: {{ $r }}\n  {{ if eq $host \"new\" }}w: {{ randAlpha 9 }}{{ end }}", false},
		"in one string":          {`v: "{{ $r }}{{ $host }}"`, true},
		"between random values":  {`v: "{{ $r }} {{ $host }} {{ randAlpha 5 }}"`, true},
		"encoded":                {`v: {{ print $r "@" $host | b64enc }}`, true},
		"hashed":                 {`v: {{ print $r $host | sha256sum | quote }}`, true},
		"in a certificate":       {`v: {{ (genSelfSignedCert "x" nil (list $host) 1).Cert | quote }}`, true},
		"new and of another one": {"v: {{ $r }}\n  {{ if eq $host \"new\" }}w: x-{{ $r }}{{ end }}", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t)
			w.charts.serve(t, "1.0.0", head+tt.fields)
			host := w.configMap("host", "v", "old")
			first := w.mustRender(withLookup(w, ""))
			host.Data["v"] = "new"
			w.must(w.admin.Update(t.Context(), host))
			a := markApplied(withLookup(w, ""), first)
			second := w.mustRender(a, first.Render)
			carried := value(t, first, "Secret trade/s", "data", "v") == value(t, second, "Secret trade/s", "data", "v")
			if (len(second.Losses) > 0) != tt.uncertain || carried == tt.uncertain {
				t.Errorf("carried over: %t, regenerates %q", carried, second.Losses)
			}

			if pending := w.mustRender(a, second.Render, first.Render); pending.Known != 0 || !cmp.Equal(pending.Losses, second.Losses) {
				t.Errorf("while pending: render %d, regenerates %q", pending.Known, pending.Losses)
			}

			if done := w.mustRender(a, second.Render); len(done.Losses) > 0 {
				t.Errorf("once applied, it regenerates %q", done.Losses)
			}
		})
	}
}

func TestLookedUpPasswordSurvivesInDerivedValue(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `{{ $password := dig "data" "password" (randAlphaNum 12 | b64enc) (lookup "v1" "Secret" "trade" "s") | b64dec }}
apiVersion: v1
kind: Secret
metadata: {name: s}
stringData:
  password: {{ $password }}
  url: {{ $password }}@{{ (lookup "v1" "ConfigMap" .Values.from "host").data.v }}`)
	host := w.configMap("host", "v", "old")
	first := w.mustRender(withLookup(w, ""))
	host.Data["v"] = "new"
	w.must(w.admin.Update(t.Context(), host))
	second := w.mustRender(markApplied(withLookup(w, ""), first), first.Render)
	before, after := first.Set.Objects[0].Object["data"].(map[string]any), second.Set.Objects[0].Object["data"].(map[string]any)
	// Twelve characters encode without padding, so the encodings concatenate.
	want := map[string]any{"password": before["password"], "url": before["password"].(string) + "QG5ldw=="}
	if diff := cmp.Diff(want, after); diff != "" || len(second.Losses) > 0 {
		t.Errorf("regenerates %q (-want +got):\n%s", second.Losses, diff)
	}
}

func TestPatchesNeedNoNewRender(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `
apiVersion: v1
kind: Secret
metadata: {name: s}
stringData: {password: {{ randAlphaNum 12 }}, user: admin}
---
apiVersion: v1
kind: Pod
metadata: {name: p}
spec: {containers: [{name: c, args: [--token, {{ randAlpha 8 }}]}]}`)
	first := w.mustRender(w.shop())
	patched := w.mustRender(w.shop(func(s *addons.AddonSpec) {
		s.Patches = []addons.Patch{
			{Target: &addons.PatchTarget{Kind: "Secret"}, Patch: `[{op: replace, path: /stringData/password, value: set}]`},
			{Target: &addons.PatchTarget{Kind: "Pod"}, Patch: `[{op: add, path: /spec/containers/0/args/0, value: --verbose}]`},
		}
	}), first.Render)
	if got := value(t, patched, "Secret trade/s", "data", "password"); got != "c2V0" {
		t.Errorf("the patched password is %v", got)
	}

	// Masking takes three renders if the Secret has the generated password, and one to find that it has not.
	const maskingRenders = 3 + 1 + 3

	if diff := cmp.Diff(first.Set, w.mustRender(w.shop(), patched.Render).Set); diff != "" || w.renders.n != installRenders+maskingRenders {
		t.Errorf("%d renders; after removing the patches (-want +got):\n%s", w.renders.n, diff)
	}
}

func TestLFSAndSOPSDataAreRejected(t *testing.T) {
	const secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\ndata: {v: {{ .Values.v | default (.Files.Get \"geo.dat\") | b64enc }} }"
	pointer := "version https://git-lfs.github.com/spec/v1\noid sha256:" + strings.Repeat("0", 64) + "\nsize 10\n"
	w := newFixture(t)
	w.charts.serveFiles(t, "1.0.0", map[string]string{"templates/s.yaml": secret, "geo.dat": pointer})
	w.wantPermanentError(w.shop(), "shop/geo.dat is a Git LFS pointer")
	w.wantPermanentError(w.shop(func(s *addons.AddonSpec) { s.Values = "v: ENC[AES256_GCM,data:AA==,type:str]" }), "spec.values", "SOPS")
	w.mustRender(w.shop(func(s *addons.AddonSpec) { s.Values = "v: the pointer is not used" }))
}

func TestSkippedCRDsAreNeitherAppliedNorPruned(t *testing.T) {
	w := newFixture(t)
	w.charts.serveFiles(t, "1.0.0", map[string]string{
		"crds/a.yaml":      "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: as.example.com}}",
		"templates/a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}",
	})
	created := w.mustRender(w.shop(func(s *addons.AddonSpec) { s.CRDs = addons.CRDsCreate }))
	skipped := w.mustRender(w.shop(func(s *addons.AddonSpec) { s.CRDs = addons.CRDsSkip }), created.Render)
	crd := created.Set.Objects[0]
	if !crd.Shared || len(skipped.Set.Objects) != 1 || !cmp.Equal(skipped.Set.Skipped, []manifest.ID{crd.ID()}) {
		t.Errorf("create-only: %t; objects %v, skipped %v", crd.Shared, ids(skipped.Set), skipped.Set.Skipped)
	}
}

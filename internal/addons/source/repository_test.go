package source_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/render"
)

func TestDigestOverridesAStaleIndex(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", printValues)
	entry := "  - {version: %s, digest: " + strings.Repeat("a", 64) + ", urls: [shop.tgz]}\n"
	w.charts.files["/index.yaml"] = fmt.Appendf(nil, "entries:\n  shop:\n"+entry+entry, "1.0.0", "2.0.0")
	actual := render.ArchiveDigest(w.charts.files["/shop.tgz"])
	a := w.shop(func(s *addons.AddonSpec) { s.Source.Helm.Version = "1.0.0" })
	w.wantPermanentError(a, actual, "source.helm.digest")
	a.Spec.Source.Helm.Digest = actual
	if got := w.mustRender(a).Digest; got != actual {
		t.Errorf("digest %s, want %s", got, actual)
	}
	a.Spec.Source.Helm.Version = "2.0.0"
	w.wantPermanentError(a, "pins version 1.0.0, not 2.0.0")
}

func TestDockerConfigAppliesToItsHostOnly(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", printValues)
	w.charts.password = canary
	with := func(name, server string) *addons.Addon {
		auth := base64.StdEncoding.EncodeToString([]byte("robot:" + canary))
		w.secret(name, ".dockerconfigjson", fmt.Sprintf(`{"auths":{%q:{"auth":%q}}}`, server, auth))
		return w.shop(func(s *addons.AddonSpec) { s.Source.Helm.CredentialsSecretRef = &addons.SecretRef{Name: name} })
	}
	w.mustRender(with("right", w.charts.URL+"/v1/"))
	w.wantError(with("wrong", "registry.example"), "has no entry for 127.0.0.1")
}

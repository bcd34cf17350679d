//go:build verify

package source_test

import (
	"errors"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/addons/sops/sopstest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/fetch"
)

func TestTheKeyServiceIsUsedOnlyOnRequestAndWithPermission(t *testing.T) {
	w, r, key := newFixture(t), newRepo(t), sopstest.NewKey(t)
	r.commit(map[string]string{"app/a.yaml": key.Encrypt(t, "a.yaml", configMapText("a", "{p: "+canary+"}"), "--encrypted-regex", "^data$")})
	a := r.addon("app", func(s *addons.AddonSpec) { s.Decryption = &addons.Decryption{KeyService: true} })
	w.wantError(a, "the worker has no key service")

	address := sopstest.StartService(t, "SOPS_AGE_KEY="+key.Identity)
	var err error
	w.KeyService, err = sops.NewServiceClient(address + "-missing")
	w.must(err)
	if err := w.renderError(a, []string{"is unavailable"}); errors.Is(err, fetch.ErrPermanent) {
		t.Errorf("an outage is permanent: %v", err)
	}
	w.KeyService, err = sops.NewServiceClient(address)
	w.must(err)
	if got := value(t, w.mustRender(a), "ConfigMap trade/a", "data", "p"); got != canary {
		t.Errorf("the value is %v, want the plaintext", got)
	}
	w.wantError(r.addon("app"), "SOPS")

	w.create("{apiVersion: v1, kind: ServiceAccount, metadata: {name: team, namespace: " + w.Namespace + "}}")
	a.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: w.Namespace, Name: "team"}
	w.KeyServiceNamespaces = []string{"trade"}
	w.wantError(a, "may not use the key service")
	w.KeyServiceNamespaces = []string{w.Namespace}
	w.mustRender(a)

	for want, offline := range map[string]*source.Offline{
		canary: {KeyService: w.KeyService, ShowSecrets: true}, "<secret>": {AgeKeys: []byte(sopstest.NewKey(t).Identity), ShowSecrets: true},
	} {
		if text, err := r.offline(offline, "git: {path: app}\ndecryption: {keyService: true}\n").Text(false); err != nil || !strings.Contains(text, want) {
			t.Errorf("offline: %v, want %s in:\n%s", err, want, text)
		}
	}
}

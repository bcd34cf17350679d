package backup

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
)

func TestAChangedPasswordIsNamedWithoutItsValue(t *testing.T) {
	const secret = `{apiVersion: v1, kind: Secret, metadata: {namespace: db, name: %s}, %s}` // #nosec G101 -- a template
	saved := parse(t, fmt.Sprintf(secret, "login", `data: {password: b2xk, same: b2xk, filled: ""}, stringData: {plain: old}`), fmt.Sprintf(secret, "deleted", "data: {password: b2xk}"))
	live := parse(t, fmt.Sprintf(secret, "login", "data: {password: bmV3, same: b2xk, filled: bmV3, plain: bmV3, added: bmV3}"))
	ctx, c := t.Context(), fake.NewClientBuilder().WithObjects(live[0]).Build()

	store, err := storage.OpenBlobs(ctx, storage.BlobOptions{Client: c, Namespace: "system", Clock: clock.RealClock{}, Random: bytes.NewReader(make([]byte, 32))})
	if err != nil {
		t.Fatal(err)
	}
	// A set with sensitive values is stored encrypted.
	set := manifest.Set{Objects: []manifest.Object{{Unstructured: saved[0]}, {Unstructured: saved[1]}}, Sensitive: [][]byte{[]byte("old")}}

	digest, err := storage.Store{Blobs: store}.PutRender(ctx, "db", storage.Render{Set: set})
	if err != nil {
		t.Fatal(err)
	}
	objects, err := list(ctx, c, kindSecret, "system")
	if err != nil {
		t.Fatal(err)
	}
	objects = append(objects, parse(t, fmt.Sprintf(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: db}, status: {sets: {render: %q}}}`, digest))...)
	p := &plan{file: &file{SystemNamespace: "system", Objects: objects}}
	p.checkSecrets(ctx, c)
	if want := "Secret db/login of Addon db differs from the backup in data.password, data.plain; "; len(p.warnings) != 1 || !strings.HasPrefix(p.warnings[0], want) {
		t.Errorf("warnings are %q, want one that starts with %q", p.warnings, want)
	}
}

func TestThePlanWarnsIfTheAPIRefusesAccess(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer api.Close()
	var o restoreOptions
	var out strings.Builder
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	o.api.URL = api.URL
	o.announce(cmd, &plan{
		file: &file{Cooldowns: []proxyCooldowns{{Name: "a"}}}, foreign: true,
		create: parse(t, `{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {name: a}}`),
	})
	if got := out.String(); !strings.Contains(got, "warning: the cooldowns cannot be restored") || !strings.Contains(got, remedyAPI) {
		t.Errorf("the plan is %s", got)
	}
}

package addon_test

import (
	"encoding/json"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

const secret = `
apiVersion: v1
kind: Secret
metadata: {name: s, namespace: NS}
stringData: {password: ` + canary + `}
`

func TestSecretsAppearOnlyInTheRender(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, secret, configMap("a", "blue-"+canary))
	p := w.preview()
	stored, err := w.Store.Plan(t.Context(), w.ref.Name, storage.Digest(p.Plan))
	w.must(err)
	w.assertNoSecret(stored)
	w.syncOnce()
	w.source.manifests = []string{configMap("a", "red-"+canary)}
	w.source.secrets = [][]byte{[]byte(canary)}
	p = w.preview()
	w.patch(configMap("a", ""), `{"data":{"color":"`+canary+`"}}`)
	w.beginSync(p)
	if done := w.apply(p, wire.PartAll); done.Moved == "" {
		t.Errorf("applied %+v", done)
	}
}

func TestSecretsAreNotInFailures(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, secret, strings.Replace(configMap("a", "blue"), "color:", `"not `+canary+`":`, 1))
	_, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})
	if err == nil || !strings.Contains(err.Error(), "<secret>") {
		t.Fatalf("an invalid object: %v", err)
	}
	w.assertNoSecret(err.Error())
	// The object fails only when it is written, because no dry run is possible before its namespace exists.
	home := "apiVersion: v1\nkind: Namespace\nmetadata: {name: NS-new}\n"
	w.source.manifests = []string{home, strings.ReplaceAll(secret, "NS", "NS-new"), strings.ReplaceAll(w.source.manifests[1], "NS", "NS-new")}
	p := w.preview()
	w.beginSync(p)
	done := w.apply(p, wire.PartAll)
	text, err := json.Marshal(done)
	w.must(err)
	if !strings.Contains(done.Failed, "<secret>") || done.Inventory != "" {
		t.Errorf("applied %s", text)
	}
}

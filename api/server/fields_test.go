package server_test

import (
	"net/http"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/request"
)

func TestUnknownFieldErrorListsEmbeddedFields(t *testing.T) {
	w, _ := withAddons(t, addon("web"))
	w.options.Addons.Git = struct{ request.Editor }{}
	w.build()
	const want = "the fields are adopt, allowAdoptChanges, manualSync, prune, suspend, version"
	if r := w.do(http.MethodPatch, "/v1/addons/web", `{"suspnd": true}`); !strings.Contains(r.text, want) {
		t.Errorf("response = %s, want %q", r.text, want)
	}
}

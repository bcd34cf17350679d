package server_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	api "example.com/fairlead/api/client"
)

type partialStore struct{}

func (partialStore) Entries(context.Context) ([]*api.Activity, error) {
	return []*api.Activity{{Time: start.Add(time.Minute), Action: api.ActionRemoval, Kind: "Addon", Name: "gone"}}, errors.New("segment 3 is damaged")
}

func TestActivityMergesStatusesAndTheStore(t *testing.T) {
	w, _ := withAddons(t, addon("web", fullStatus))
	w.options.Activity = partialStore{}
	w.build()
	var page api.ActivityPage
	w.do(http.MethodGet, "/v1/activity", "").into(t, &page)
	if len(page.Entries) != 2 || page.Entries[0].Name != "gone" || page.Entries[1].Who != "anna" || !strings.Contains(page.Warning, "damaged") {
		t.Errorf("got %+v", page)
	}
	for path, want := range map[string]int{
		"/v1/activity?since=soon": 400, "/v1/addons/none/objects": 404, "/v1/addons/web/objects": 503, "/v1/addons/web/objects/pod/a?ns=b": 400,
	} {
		if got := w.do(http.MethodGet, path, ""); got.code != want {
			t.Errorf("%s: %d %s, want %d", path, got.code, got.text, want)
		}
	}
}

package server_test

import (
	"errors"
	"net/http"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestListNamesAPinWhileKubernetesIsUnavailable(t *testing.T) {
	w, _ := withAddons(t, addon("demo", fullStatus), &addons.GitSync{
		ObjectMeta: metav1.ObjectMeta{Name: "platform"},
		Status:     addons.GitSyncStatus{Pins: []addons.Pin{{Addon: "demo", Field: "git.path", Value: "v1"}}},
	})
	live := &struct{ client.Client }{w.cluster}
	w.options.Addons.Live = live
	w.build()
	w.do(http.MethodGet, "/v1/addons", "")

	var list struct{ Addons []struct{ Pin string } }

	live.Client = failingClient{w.cluster, errors.New("connection refused")}

	w.do(http.MethodGet, "/v1/addons", "").into(t, &list)

	if got, want := list.Addons[0].Pin, "git.path v1"; got != want {
		t.Errorf("pin = %q, want %q", got, want)
	}
}

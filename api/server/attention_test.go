package server_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/status/attention"
)

func TestACrawlerSeesOnlyTheStatesOfComponentsInTheList(t *testing.T) {
	w, _, as := withTokens(t, "read", "crawler")
	objects := attention.NewObservation()
	objects.Add(attention.Subject{Kind: attention.KindAddon, Name: "web"}, attention.Finding{Active: true, Warning: true, Message: "waits"})
	objects.Add(attention.Subject{Kind: attention.KindPool, Namespace: "crawl", Name: "eu"}, attention.Finding{Active: true, Warning: true, Message: "2 of 5"})
	w.options.Components = func(context.Context) []api.Component {
		return []api.Component{{Name: attention.Temporal, State: api.ComponentDown, Message: "a host"}}
	}
	w.options.Findings = func(context.Context) attention.Observation { return objects }
	w.build()
	for scope, want := range map[string][]string{
		"read":    {"Component temporal: a host", "Addon web: waits", "ProxyPool crawl/eu: 2 of 5"},
		"crawler": {"Component temporal: "},
	} {
		var list struct{ Items []api.Attention }
		w.do(http.MethodGet, "/v1/attention", "", as[scope]).into(t, &list)
		var got []string
		for _, a := range list.Items {
			got = append(got, a.Subject()+": "+a.Message)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("scope %s (-want +got):\n%s", scope, diff)
		}
	}
}

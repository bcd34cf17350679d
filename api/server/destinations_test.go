package server_test

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
)

// anyProvider accepts every provider, and starts none.
type anyProvider struct{ server.Providers }

func (anyProvider) Add(context.Context, api.ProviderSpec) (api.Change, error) {
	return api.Change{}, nil
}

func TestTheTimelineNamesAProvidersAllowedDestinations(t *testing.T) {
	const host = "operator: Provider own: added, with access to the machine's own services at "

	c := newConfigurable(t, "targets: []\n")
	c.options.Providers = anyProvider{}
	c.build()

	for destinations, want := range map[string]string{
		``:                           "operator: Provider own: added",
		`"10.20.0.0/16"`:             "operator: Provider own: added; allowDestinations: 10.20.0.0/16",
		`"10.1.2.3", "127.0.0.1"`:    host + "127.0.0.1 (loopback or link-local); allowDestinations: 10.1.2.3, 127.0.0.1",
		`"169.254.7.7/32", "::1"`:    host + "169.254.7.7/32, ::1 (loopback or link-local); allowDestinations: 169.254.7.7/32, ::1",
		`"fe80::7/128", "0.0.0.0"`:   host + "fe80::7/128, 0.0.0.0 (loopback or link-local); allowDestinations: fe80::7/128, 0.0.0.0",
		`"127.0.0.0/8", "0.0.0.0/0"`: "operator: Provider own: added; allowDestinations: 127.0.0.0/8, 0.0.0.0/0", // a network admits neither
	} {
		c.timeline = nil
		c.change("POST /v1/providers", `{"name": "own", "type": "own", "allowDestinations": [`+destinations+`]}`, 201, "")

		if diff := cmp.Diff([]string{want}, c.timeline); diff != "" {
			t.Errorf("%s: timeline (-want +got):\n%s", destinations, diff)
		}
	}
}

//go:build verify

package install

import (
	"strings"
	"testing"
)

func TestChartGeneratesACAOnlyIfItCanRetainItAndTheUserHasNone(t *testing.T) {
	t.Parallel()

	type outcome struct{ generated, opaque bool }

	for value, want := range map[string]outcome{
		"gateway.intercept=null,gateway.url=null":      {generated: true},
		"gateway.intercept.caSecret=own":               {},
		"gateway.extraArgs={--gateway-ca-cert=/a.crt}": {},
		"auth.existingSecret=own":                      {opaque: true},
	} {
		manifests := render(t, "--set=crds.install=false", "--set", value)
		if got := (outcome{strings.Contains(manifests, "generated-ca"), strings.Contains(manifests, "--gateway-opaque")}); got != want {
			t.Errorf("--set %s: got %+v, want %+v", value, got, want)
		}
	}
}

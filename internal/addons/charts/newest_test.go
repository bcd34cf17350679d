package charts

import (
	"testing"

	"example.com/fairlead/internal/addons/charts/outdated"
)

func TestNewestVersions(t *testing.T) {
	versions := []string{"1.9.0+b2", "v1.10.0", "2.0.0", "3.0.0-rc.1"}
	index, registry := newSite(t), newRegistry(t, newSite(t))
	index.serveShop(t, versions...)
	registry.pushShop(t, versions...)
	for _, tag := range []string{"latest", "20260101", "9.9", "sha256-00.sig"} {
		registry.push(t, "team/shop", tag, chartConfig, chartLayer, chart(t, "shop", "7.7.7"))
	}
	f, _ := newFetcher(t)
	for _, source := range []func(string) Source{index.source, registry.ociSource} {
		for version, inRange := range map[string]string{"^1": "v1.10.0", "1.10.0": "v1.10.0", "~1.9": "1.9.0+b2", "0.1.0": ""} {
			got, err := f.Newest(t.Context(), source(version), nil)
			must(t, err)
			if want := (outdated.Newest{InRange: inRange, Stable: "2.0.0", Any: "3.0.0-rc.1"}); got != want {
				t.Errorf("%+v: %+v, want %+v", source(version), got, want)
			}
		}
	}
}

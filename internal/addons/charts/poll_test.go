package charts

import (
	"encoding/pem"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/fetch"
)

func TestTagsArePolledWithHEAD(t *testing.T) {
	s := newRegistry(t, newTLSSite(t))
	s.pushShop(t, "1.0.0")
	trust := &fetch.Credentials{CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))}
	f, _ := newFetcher(t)
	src := s.ociSource("1.0.0")
	for range 3 {
		got, _, err := get(t.Context(), f, src, trust)
		must(t, err)
		src.Pin = got.Digest
	}
	s.push(t, "team/shop", "1.0.0", chartConfig, chartLayer, chart(t, "shop", "7.7.7"))
	_, err := f.Resolve(t.Context(), src, trust)
	wantError(t, err, ErrPermanent, "source.helm.digest")
	var methods []string
	for _, r := range s.requests("/v2/team/shop/manifests/1.0.0") {
		methods = append(methods, r.Method)
	}
	if got, want := strings.Join(methods, " "), "PUT HEAD GET HEAD HEAD PUT HEAD GET"; got != want {
		t.Errorf("manifest requests: %s, want %s", got, want)
	}
}

func TestFallbackToFullYAMLParser(t *testing.T) {
	for name, entries := range map[string]string{
		"anchor":       "  other:\n  - {version: 1.0.0, urls: &urls [shop.tgz]}\n  shop:\n  - {version: 1.0.0, urls: *urls}\n",
		"explicit key": "  ? shop\n  : - {version: 1.0.0, urls: [shop.tgz]}\n",
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.put("/index.yaml", []byte("apiVersion: v1\nentries:\n"+entries))
			s.put("/shop.tgz", chart(t, "shop", "1.0.0"))
			f, _ := newFetcher(t)
			_, _, err := get(t.Context(), f, Source{Repo: s.URL, Chart: "shop", Version: "1.0.0"}, nil)
			must(t, err)
		})
	}
}

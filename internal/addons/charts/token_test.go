package charts

import (
	"testing"

	"example.com/fairlead/internal/pkg/fetch"
)

func TestATokenIsAlsoTriedAsAPassword(t *testing.T) {
	registry, classic := newRegistry(t, newSite(t)), newSite(t)
	registry.pushShop(t, "1.0.0")
	classic.serveShop(t, "1.0.0")
	gate := requireAuth(fetch.Credentials{Username: "me", Password: secret}.Header(), `Basic realm="charts"`)
	registry.intercept(gate)
	classic.handle = gate
	// GHCR and Docker Hub send clients to a token service, which takes the personal token as a password.
	exchanging, service := newRegistry(t, newSite(t)), newSite(t)
	exchanging.pushShop(t, "1.0.0")
	service.put("/token", []byte(`{"token":"issued"}`))
	service.handle = gate
	exchanging.intercept(requireAuth("Bearer issued", `Bearer realm="`+service.URL+`/token"`))
	for _, src := range []Source{registry.ociSource(""), classic.source(""), exchanging.ociSource("")} {
		f, _ := newFetcher(t)
		_, _, err := get(t.Context(), f, src, &fetch.Credentials{Username: "me", Token: secret})
		must(t, err)
		_, err = f.Resolve(t.Context(), src, &fetch.Credentials{Username: "me", Token: secret + "x"})
		wantError(t, err, ErrPermanent, "401")
	}
}

package charts

import (
	"context"
	"net/http"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/pkg/fetch"
)

func TestCacheDoesNotServeOneTeamsPrivateChartToAnother(t *testing.T) {
	team := func(namespace string) context.Context {
		return account.With(t.Context(), &addons.Addon{Spec: addons.AddonSpec{ServiceAccountRef: &addons.ServiceAccountRef{Namespace: namespace, Name: "deployer"}}})
	}
	private := newTLSSite(t)
	private.serveShop(t, "1.0.0")
	private.handle = requireSecret
	f, _ := newFetcher(t, private)
	var found Resolved
	for _, owner := range []context.Context{team("team-b"), t.Context()} {
		var err error
		found, err = f.ResolveOrRecall(owner, private.source("1.0.0"), &fetch.Credentials{Token: secret})
		must(t, err)
		archive, err := f.Fetch(owner, found, &fetch.Credentials{Token: secret})
		must(t, err)
		must(t, archive.Close())
		if _, ok := f.Cached(found.Digest); !ok {
			t.Error("the owner's chart is not cached")
		}
	}

	_, err := f.Fetch(team("team-a"), found, nil)
	wantError(t, err, ErrPermanent, "401")

	private.mu.Lock()
	private.handle = func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	}
	private.mu.Unlock()
	_, err = f.ResolveOrRecall(team("team-a"), private.source("1.0.0"), nil)
	wantError(t, err, ErrTemporary, "503")
	_, err = f.ResolveOrRecall(team("team-b"), private.source("1.0.0"), &fetch.Credentials{Token: "renewed"})
	must(t, err)
}

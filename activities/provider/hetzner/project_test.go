package hetzner

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"

	"example.com/fairlead/activities/provider"
	fake "example.com/fairlead/deploy/local/fakes/hetzner"
)

func TestTokenOfAnotherProjectIsRefused(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		other := fake.New(fake.Options{NoProxies: true})
		defer other.Close()
		api := inMemory{http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			project := map[string]*fake.Cloud{"Bearer " + fake.Token: w.cloud, "Bearer rotated": w.cloud, "Bearer other": other}[r.Header.Get("Authorization")]
			r.Header.Set("Authorization", "Bearer "+fake.Token)
			project.ServeHTTP(rw, r)
		})}
		w.backend = newBackend(w.settings, w.marks, api)
		ctx, req := w.t.Context(), request("a", 1)
		places, err := w.Places(ctx, "", &req.Spec)
		w.must(err)
		req.Place = places[0]
		inst := w.create(req)

		w.must(os.WriteFile(w.settings.TokenFile, []byte("other"), 0o600))
		for _, b := range []*backend{w.backend, newBackend(w.settings, w.marks, api)} {
			_, getErr := b.Get(ctx, req.ID)
			_, createErr := b.Create(ctx, req)
			for i, err := range []error{getErr, createErr, b.Delete(ctx, req.ID), b.DeleteRetaining(ctx, req.ID), b.Disown(ctx, req.ID)} {
				if !errors.Is(provider.Class(err), provider.ErrTransient) || !strings.Contains(err.Error(), "another Hetzner project") {
					w.t.Errorf("call %d: %v, want a transient error about the project", i, err)
				}
			}
		}

		w.must(os.WriteFile(w.settings.TokenFile, []byte("rotated"), 0o600))
		if got, err := w.Get(ctx, req.ID); got != inst || got.ID != req.ID {
			w.t.Errorf("Get with a new token of the same project = %+v, %v, want %+v in %s", got, err, inst, req.Place)
		}
		w.must(w.Delete(ctx, req.ID))
		w.has("")
	})
}

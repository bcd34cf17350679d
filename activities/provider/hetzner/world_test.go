package hetzner

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	"example.com/fairlead/activities/provider/providertest"
	fake "example.com/fairlead/deploy/local/fakes/hetzner"
)

// world is a provider with its default pacing and a fake with realistic delays, connected in memory on a fake clock.
type world struct {
	*backend
	t     *testing.T
	cloud *fake.Cloud
}

func inWorld(t *testing.T, o fake.Options, test func(w world)) {
	synctest.Test(t, func(t *testing.T) {
		o.Boot, o.Detach, o.RequestsPerHour, o.NoProxies = 25*time.Second, 5*time.Second, 3600, true
		w := world{t: t, cloud: fake.New(o)}
		defer w.cloud.Close()
		w.backend = &backend{settings: settings{
			Settings:  cloud.Settings{Endpoint: "http://127.0.0.1/v1", AllowedClients: []string{"192.0.2.1/32"}},
			TokenFile: tokenFile(t, fake.Token), Locations: []string{"fsn1", "nbg1"}, RequestsPerHour: 3600,
		}}
		test(w.restart(func(*settings) {}))
	})
}

// restart returns the world with a new provider, whose settings are changed.
func (w world) restart(change func(*settings)) world {
	s := w.settings
	change(&s)
	w.backend = newBackend(s, cloud.NewMarks(providertest.Cluster, "hetzner", labelValue), inMemory{w.cloud})
	return w
}

func request(uid string, incarnation int64) provider.Request {
	req := providertest.Harness{Place: "fsn1"}.Request(providertest.Cluster, uid)
	req.Incarnation = incarnation
	return req
}

func (w world) tryCreate(req provider.Request) (provider.Instance, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	return w.Create(ctx, req)
}

func (w world) create(req provider.Request) provider.Instance {
	w.t.Helper()
	inst, err := w.tryCreate(req)
	if err != nil || inst.State != provider.Running {
		w.t.Fatalf("Create = %+v, %v, want a running instance", inst, err)
	}
	return inst
}

func (w world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// has asserts the kinds of the resources that exist, such as "servers firewalls".
func (w world) has(want string) {
	w.t.Helper()
	var kinds []string
	for _, name := range w.cloud.Resources() {
		kind, _, _ := strings.Cut(name, "/")
		kinds = append(kinds, kind)
	}
	if !slices.Equal(kinds, strings.Fields(want)) {
		w.t.Fatalf("resources = %v, want %q", w.cloud.Resources(), want)
	}
}

type inMemory struct{ http.Handler }

func (h inMemory) RoundTrip(req *http.Request) (resp *http.Response, err error) {
	defer func() {
		if r := recover(); r == http.ErrAbortHandler { //nolint:errorlint // net/http compares the value too.
			err = io.ErrUnexpectedEOF
		} else if r != nil {
			panic(r)
		}
	}()
	if req.Body == nil {
		req.Body = http.NoBody
	}
	recorder := httptest.NewRecorder()
	h.ServeHTTP(recorder, req)
	return recorder.Result(), nil
}

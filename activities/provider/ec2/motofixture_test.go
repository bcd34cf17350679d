//go:build verify

package ec2

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
	fake "example.com/fairlead/deploy/local/fakes/ec2"
)

var sharedMoto = sync.OnceValues(func() (*fake.Moto, error) {
	dir, err := os.MkdirTemp("", "moto")
	if err != nil {
		return nil, err
	}
	moto, err := fake.StartMoto(context.Background(), dir)
	if err == nil {
		afterAll = append(afterAll, moto.Close, func() { _ = os.RemoveAll(dir) })
	}
	return moto, err
})

// account is an empty account in moto.
type account struct {
	*fake.Front
	t *testing.T
}

func newAccount(t *testing.T, o fake.Options) account {
	t.Helper()
	t.Parallel()
	moto, err := sharedMoto()
	if err != nil {
		t.Fatal(err)
	}
	front, err := moto.Start(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(front.Close)
	return account{front, t}
}

// settings returns the front's settings, followed by `more`, which are JSON fields.
func (a account) settings(more ...string) string {
	return strings.Join(append([]string{strings.TrimSuffix(a.Settings(), "}"), `"requestsPerSecond": 1000`}, more...), ", ") + "}"
}

func (a account) open(more ...string) *backend {
	return build(a.t, providertest.Cluster, a.settings(more...))
}

func (a account) request(uid string) provider.Request {
	return providertest.Harness{Place: a.Account + "/eu-west-1a"}.Request(providertest.Cluster, uid)
}

func (a account) create(b *backend, req provider.Request) provider.Instance {
	a.t.Helper()
	inst, err := b.Create(a.t.Context(), req)
	if err != nil {
		a.t.Fatal(err)
	}
	return inst
}

// refuse checks that Create fails with the class and the text.
func (a account) refuse(b *backend, req provider.Request, class error, text string) {
	a.t.Helper()
	if _, err := b.Create(a.t.Context(), req); !errors.Is(provider.Class(err), class) || !strings.Contains(err.Error(), text) {
		a.t.Errorf("Create: %v, want class %v with %q", err, class, text)
	}
}

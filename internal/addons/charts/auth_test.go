package charts

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/fetch"
)

const pullToken = "pull-token"

// tokenService makes s issue pull tokens. If wantsPassword is set, it requires the correct password.
func tokenService(t *testing.T, s *site, wantsPassword bool) *site {
	t.Helper()
	s.handle = func(w http.ResponseWriter, r *http.Request) bool {
		if _, password, _ := r.BasicAuth(); wantsPassword && password != secret {
			w.WriteHeader(http.StatusUnauthorized)
			return true
		}
		_, _ = fmt.Fprintf(w, `{"token": %q}`, pullToken)
		return true
	}
	return s
}

// requireAuth passes requests with the given Authorization header, and challenges the others.
func requireAuth(authorization, challenge string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("Authorization") == authorization {
			return false
		}
		w.Header().Set("WWW-Authenticate", challenge)
		w.WriteHeader(http.StatusUnauthorized)
		return true
	}
}

// routeHosts makes f connect to sites[name] for the host name.example. A site's own address is on loopback,
// which gets special treatment.
func routeHosts(t *testing.T, f *Fetcher, sites map[string]*site) {
	t.Helper()

	transport := f.Transport
	for _, s := range sites {
		if s.TLS != nil {
			transport.TLSClientConfig = &tls.Config{RootCAs: s.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs, ServerName: "example.com"}
		}
	}
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		s := sites[strings.SplitN(address, ".", 2)[0]]
		if s == nil {
			return nil, fmt.Errorf("no test server for %s", address)
		}
		return (&net.Dialer{}).DialContext(ctx, network, s.Listener.Addr().String())
	}
}

func TestRegistryTokenAuth(t *testing.T) {
	for _, tt := range []struct {
		name          string
		wantsPassword bool
		creds         *fetch.Credentials
	}{
		{"anonymous", false, nil},
		{"with a password", true, &fetch.Credentials{Username: "me", Password: secret}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, d := newRegistry(t, newTLSSite(t)), tokenService(t, newTLSSite(t), tt.wantsPassword)
			s.pushShop(t, "1.0.0", "1.1.0")
			s.intercept(requireAuth("Bearer "+pullToken, `Bearer realm="https://desk.example/token?x=y",service="reg",scope="repository:team/shop:pull"`))
			f, _ := newFetcher(t)
			routeHosts(t, f, map[string]*site{"registry": s, "desk": d})
			for _, version := range []string{"1.0.0", ""} {
				_, _, err := get(t.Context(), f, Source{Repo: "oci://registry.example/team", Chart: "shop", Version: version}, tt.creds)
				must(t, err)
			}
			want := map[string][]string{"x": {"y"}, "service": {"reg"}, "scope": {"repository:team/shop:pull"}}
			if diff := cmp.Diff(want, map[string][]string(d.received[0].URL.Query())); diff != "" {
				t.Errorf("token request query (-want +got):\n%s", diff)
			}
			for _, r := range s.received {
				if _, password, ok := r.BasicAuth(); ok {
					t.Errorf("the registry got the password %q that the realm is for", password)
				}
			}
		})
	}
}

func TestRegistryBasicAuth(t *testing.T) {
	s := newRegistry(t, newSite(t))
	s.pushShop(t, "1.0.0")
	creds := fetch.Credentials{Username: "me", Password: secret}
	s.intercept(requireAuth(creds.Header(), `Basic realm="registry"`))
	f, _ := newFetcher(t)
	_, _, err := get(t.Context(), f, s.ociSource(""), &creds)
	must(t, err)
	_, err = f.Resolve(t.Context(), s.ociSource(""), nil)
	wantError(t, err, ErrPermanent, "401", "credentialsSecretRef")
	_, err = f.Resolve(t.Context(), s.ociSource("1.0.0"), &fetch.Credentials{Username: "me", Password: secret + "x"})
	wantError(t, err, ErrPermanent, "401")
}

func TestRegistryStaticBearerToken(t *testing.T) {
	s := newRegistry(t, newSite(t))
	s.pushShop(t, "1.0.0")
	s.intercept(requireAuth("Bearer "+secret, `Bearer realm="http://127.0.0.1:1/"`))
	f, _ := newFetcher(t)
	_, _, err := get(t.Context(), f, s.ociSource(""), &fetch.Credentials{Token: secret})
	must(t, err)
}

func TestPasswordIsNotSentToUnsafeRealms(t *testing.T) {
	creds := &fetch.Credentials{Username: "me", Password: secret}
	for _, tt := range []struct{ name, realm, want string }{
		{"plain HTTP", "http://desk.example/token", "uses http but registry was contacted over https"},
		{"plain HTTP on loopback", "http://127.0.0.1/token", "uses http"},
		{"password in the URL", "https://me:" + secret + "@desk.example/token", "user name or password"},
		{"empty", "", "invalid registry token service URL"},
		{"redirect to another host", "https://desk.example/token", "https://thief.example/: 404"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, d, thief := newRegistry(t, newTLSSite(t)), newTLSSite(t), newTLSSite(t)
			d.handle = redirectFrom("/token", "https://thief.example/")
			s.intercept(requireAuth("Bearer "+pullToken, `Bearer realm="`+tt.realm+`"`))
			f, _ := newFetcher(t)
			routeHosts(t, f, map[string]*site{"registry": s, "desk": d, "thief": thief})
			_, err := f.Resolve(t.Context(), Source{Repo: "oci://registry.example/team", Chart: "shop", Version: "1.0.0"}, creds)
			wantError(t, err, ErrPermanent, tt.want)
			for _, r := range thief.received {
				if r.Header.Get("Authorization") != "" {
					t.Error("the redirect target got the password")
				}
			}
		})
	}
}

// The registry redirects blob downloads to a separate storage host, which must get no credentials.
func TestBlobRedirectGetsNoCredentials(t *testing.T) {
	packed := chart(t, "shop", "1.0.0")
	for _, tt := range []struct {
		name  string
		gate  func(http.ResponseWriter, *http.Request) bool
		open  bool // the registry requires no credentials
		fails bool
	}{
		{"are fetched without credentials", nil, false, false},
		{"storage requires credentials", requireAuth("Bearer "+secret, `Bearer realm="https://storage.example/token"`), false, true},
		{"storage of an anonymous registry requires credentials", requireAuth("Bearer "+secret, `Bearer realm="https://storage.example/token"`), true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, storage := newRegistry(t, newTLSSite(t)), newTLSSite(t)
			s.pushShop(t, "1.0.0")
			creds := &fetch.Credentials{Username: "me", Password: secret}
			s.intercept(redirectFrom("/v2/team/shop/blobs/"+digest(packed), "https://storage.example/blob?signature=x"))
			if !tt.open {
				s.intercept(requireAuth(creds.Header(), `Basic realm="registry"`))
			}
			storage.put("/blob", packed)
			storage.handle = tt.gate
			f, _ := newFetcher(t)
			routeHosts(t, f, map[string]*site{"registry": s, "storage": storage})
			_, _, err := get(t.Context(), f, Source{Repo: "oci://registry.example/team", Chart: "shop", Version: "1.0.0"}, creds)
			if (err != nil) != tt.fails {
				t.Fatal(err)
			}
			if tt.fails {
				wantError(t, err, ErrPermanent, "https://storage.example/blob?…: 401")
			}
			if len(storage.received) == 0 || len(storage.requests("/token")) > 0 {
				t.Errorf("the storage got %d requests", len(storage.received))
			}
			for _, r := range storage.received {
				if r.Header.Get("Authorization") != "" {
					t.Error("the storage got credentials")
				}
			}
		})
	}
}

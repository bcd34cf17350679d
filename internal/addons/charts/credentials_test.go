package charts

import (
	"net/http"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/fetch"
)

// requireSecret rejects requests that lack the secret as a password or token.
func requireSecret(w http.ResponseWriter, r *http.Request) bool {
	_, password, _ := r.BasicAuth()
	if password == secret || r.Header.Get("Authorization") == "Bearer "+secret {
		return false
	}
	w.WriteHeader(http.StatusUnauthorized)
	return true
}

func TestRepositoryAuthentication(t *testing.T) {
	s := newTLSSite(t)
	s.serveShop(t, "1.0.0")
	s.handle = requireSecret
	f, _ := newFetcher(t, s)
	for _, tt := range []struct {
		name  string
		creds *fetch.Credentials
	}{
		{"a password", &fetch.Credentials{Username: "me", Password: secret}},
		{"a token", &fetch.Credentials{Token: secret}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, _, err := get(t.Context(), f, s.source(""), tt.creds); err != nil {
				t.Error(err)
			}
		})
	}
	t.Run("anonymous access fails after an authenticated one", func(t *testing.T) {
		_, err := f.Resolve(t.Context(), s.source(""), nil)
		wantError(t, err, ErrPermanent, s.URL+"/charts/index.yaml", "401", "credentialsSecretRef")
	})
	t.Run("wrong credentials fail", func(t *testing.T) {
		_, err := f.Resolve(t.Context(), s.source(""), &fetch.Credentials{Username: secret, Password: "wrong"})
		wantError(t, err, ErrPermanent, "401")
	})
	t.Run("a line break is rejected", func(t *testing.T) {
		_, err := f.Resolve(t.Context(), s.source(""), &fetch.Credentials{Token: secret + "\n"})
		wantError(t, err, ErrPermanent, "line break")
	})
}

func TestCredentialsStayAtTheirOrigin(t *testing.T) {
	creds := &fetch.Credentials{Username: "me", Password: secret}
	for _, tt := range []struct {
		name string
		// relocate makes the repository point to the other site for the archive.
		relocate func(repo, other *site, packed []byte)
	}{
		{"when the index has a URL elsewhere", func(repo, other *site, packed []byte) {
			repo.serveShopIndex(digest(packed), other.URL+"/shop.tgz")
		}},
		{"when the archive is redirected", func(repo, other *site, packed []byte) {
			repo.serveShopIndex(digest(packed), "shop.tgz")
			repo.handle = redirectFrom("/charts/shop.tgz", other.URL+"/shop.tgz")
		}},
		{"when the index is redirected", func(repo, other *site, packed []byte) {
			repo.serveShopIndex(digest(packed), other.URL+"/shop.tgz")
			other.put("/index.yaml", repo.files["/charts/index.yaml"])
			repo.handle = redirectFrom("/charts/index.yaml", other.URL+"/index.yaml")
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			repo, other := newSite(t), newSite(t) // same host, another port
			packed := chart(t, "shop", "1.0.0")
			other.put("/shop.tgz", packed)
			tt.relocate(repo, other, packed)
			f, _ := newFetcher(t)
			src := Source{Repo: repo.URL + "/charts?token=" + secret, Chart: "shop"}
			_, content, err := get(t.Context(), f, src, creds)
			if err != nil || string(content) != string(packed) {
				t.Fatal(err)
			}
			if len(repo.requests("/charts/index.yaml")) == 0 || len(other.received) == 0 {
				t.Fatal("one of the two servers got no request")
			}
			for _, r := range other.received {
				if r.Header.Get("Authorization") != "" || strings.Contains(r.Referer(), secret) {
					t.Errorf("the other origin got %v", r.Header)
				}
			}
			if r := repo.requests("/charts/index.yaml")[0]; r.Header.Get("Authorization") == "" {
				t.Error("the repository got no credentials")
			}
		})
	}
	t.Run("after a redirect back from another origin", func(t *testing.T) {
		repo, other := newSite(t), newSite(t)
		repo.handle = redirectFrom("/charts/index.yaml", other.URL+"/")
		other.handle = redirectFrom("/", repo.URL+"/private")
		f, _ := newFetcher(t)
		_, err := f.Resolve(t.Context(), repo.source(""), creds)
		wantError(t, err, ErrPermanent, repo.URL+"/private: 404")
		if r := repo.requests("/private")[0]; r.Header.Get("Authorization") != "" {
			t.Error("the path that the other origin chose got credentials")
		}
	})
	t.Run("a same-origin redirect keeps them", func(t *testing.T) {
		repo := newSite(t)
		repo.serveShop(t, "1.0.0")
		repo.put("/new/index.yaml", repo.files["/charts/index.yaml"])
		repo.handle = redirectFrom("/charts/index.yaml", "/new/index.yaml")
		f, _ := newFetcher(t)
		if _, _, err := get(t.Context(), f, repo.source(""), creds); err != nil {
			t.Fatal(err)
		}
		if r := repo.requests("/new/index.yaml")[0]; r.Header.Get("Authorization") == "" {
			t.Error("the repository got no credentials after its redirect")
		}
	})
}

func redirectFrom(path, to string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == path {
			http.Redirect(w, r, to, http.StatusFound)
		}
		return r.URL.Path == path
	}
}

func TestCredentialsAreNotSentInPlainText(t *testing.T) {
	f, _ := newFetcher(t)
	src := Source{Repo: "http://charts.example.com/x", Chart: "shop", Version: "1.0.0"}
	_, err := f.Resolve(t.Context(), src, &fetch.Credentials{Token: secret})
	wantError(t, err, ErrPermanent, "over https only")
	r := Resolved{Source: src, Digest: digest(nil), URL: src.Repo + "/shop.tgz"}
	_, err = f.Fetch(t.Context(), r, &fetch.Credentials{Username: "me", Password: secret})
	wantError(t, err, ErrPermanent, "over https only")
}

func TestInvalidSourcesAreRejected(t *testing.T) {
	f, _ := newFetcher(t)
	for _, tt := range []struct{ name, repo, chart, want string }{
		{"with a user in the URL", "https://me:" + secret + "@charts.example.com", "shop", "charts.example.com has a user name or password in it"},
		{"with a user in the URL of a registry", "oci://" + secret + "@charts.example.com", "shop", "put them into the Secret"},
		{"with an invalid URL", "https://me:" + secret + "/x@charts.example.com", "shop", "it is not a valid URL"},
		{"with an unsupported scheme", "file:///etc", "shop", "does not begin with https://"},
		{"without a scheme", "charts.example.com", "shop", "does not begin with https://"},
		{"without a host", "https:///charts", "shop", "no host"},
		{"without a chart", "https://charts.example.com", "", "the name of a chart"},
		{"with a chart that leaves its folder", "oci://charts.example.com", "../shop", "the name of a chart"},
		{"with an invalid registry path", "oci://charts.example.com/UPPER", "shop", "invalid"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := f.Resolve(t.Context(), Source{Repo: tt.repo, Chart: tt.chart, Version: "1.0.0"}, nil)
			wantError(t, err, ErrPermanent, tt.want)
		})
	}
	t.Run("with a user in the URL of an archive", func(t *testing.T) {
		s := newSite(t)
		s.serveShopIndex("", "https://me:"+secret+"@charts.example.com/shop.tgz")
		_, err := f.Resolve(t.Context(), s.source(""), nil)
		wantError(t, err, ErrPermanent, s.URL+"/charts/index.yaml", "user name or password")
	})
}

package git_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/testutil"
)

type secret = map[string][]byte

func open(t *testing.T, url string, data secret) *git.Repo {
	t.Helper()
	var access git.Access
	var err error
	if data != nil {
		access, err = git.AccessFromSecret(data)
		must(t, err)
	}
	repo, err := (&git.Reader{Dir: t.TempDir()}).Open(t.Context(), url, access)
	must(t, err)
	return repo
}

// serveTLS serves the requests that admit accepts, and adds the server's certificate to data.
func serveTLS(t *testing.T, h http.Handler, data secret, admit func(*http.Request) bool) (string, secret) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !admit(r) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		h.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	data["ca.crt"] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	return s.URL, data
}

func basicToken(r *http.Request) bool {
	name, token, _ := r.BasicAuth()
	return name == "x-access-token" && token == password
}

// serveGitHubApp returns a function that serves a repository and a fake GitHub API, whose tokens expire
// immediately. account is where the App is installed, such as orgs/acme. selector holds the Secret keys that
// select the installation.
func serveGitHubApp(account string, selector secret) func(*testing.T, *testutil.GitRepo) (string, secret) {
	return func(t *testing.T, r *testutil.GitRepo) (string, secret) {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		must(t, err)
		var issued atomic.Int32
		routes := http.NewServeMux()
		routes.HandleFunc("GET /api/v3/"+account+"/installation", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"id":2}`) })
		routes.HandleFunc("POST /api/v3/app/installations/2/access_tokens", func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"token":"%s-%d","expires_at":%q}`, password, issued.Add(1), time.Now().Format(time.RFC3339))
		})
		api, _ := serveTLS(t, routes, secret{}, func(r *http.Request) bool { return strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ey") })
		data := secret{
			"githubAppID": []byte("1"), "githubAppBaseURL": []byte(api + "/api/v3"),
			"githubAppPrivateKey": pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		}
		maps.Copy(data, selector)
		return serveTLS(t, r.Handler(), data, func(r *http.Request) bool {
			name, token, _ := r.BasicAuth()
			return name == "x-access-token" && token == fmt.Sprint(password, "-", issued.Load())
		})
	}
}

func TestGitHubAppKeepsItsCloneAcrossTokens(t *testing.T) {
	t.Parallel()
	remote := testutil.NewGitRepo(t, nil)
	url, data := serveGitHubApp("users/ada", secret{"githubAppInstallationOwner": []byte("ada")})(t, remote)
	reader := &git.Reader{Dir: t.TempDir()}
	openApp := func() (*git.Repo, error) {
		access, err := git.AccessFromSecret(data)
		must(t, err)
		return reader.Open(t.Context(), url, access)
	}
	for _, content := range []string{"1", "2"} {
		repo, err := openApp()
		must(t, err)
		matchesGit(t, remote, repo, remote.Push("Change", map[string]string{"a": content}))
	}
	if names := cacheEntries(t, reader); len(names) != 1 {
		t.Errorf("the cache has %v, want one clone", names)
	}
	data["githubAppInstallationOwner"] = []byte("bob")

	if _, err := openApp(); !errors.Is(err, fetch.ErrPermanent) || !strings.Contains(err.Error(), `not installed for "bob"`) {
		t.Errorf("unknown owner: %v", err)
	}
}

func TestSubmoduleIsAnError(t *testing.T) {
	r := newRepo(t)
	r.git("update-index", "--add", "--cacheinfo", "160000,"+r.commit(nil)+",vendor")
	r.git("commit", "--message=submodule")
	files, err := open(t, r.dir, nil).Files(t.Context(), r.git("rev-parse", "HEAD"))
	must(t, err)
	if _, err := fs.ReadDir(files, "vendor"); !errors.Is(err, git.ErrSubmodule) {
		t.Errorf("ReadDir: %v", err)
	}
}

func TestCheckedOutBranchIsNotUpdated(t *testing.T) {
	r := newRepo(t)
	_, err := open(t, r.dir, nil).Commit(t.Context(), git.Tip{Branch: "main", Commit: r.commit(nil)}, git.Change{})
	if !errors.Is(err, git.ErrRejected) {
		t.Errorf("Commit: %v", err)
	}
}

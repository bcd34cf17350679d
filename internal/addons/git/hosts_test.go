package git_test

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/testutil"
)

// inProcess serves the requests for every host, without a network.
type inProcess http.HandlerFunc

func (h inProcess) RoundTrip(req *http.Request) (*http.Response, error) {
	recorder := httptest.NewRecorder()
	h(recorder, req)
	resp := recorder.Result()
	resp.Request = req
	return resp, nil
}

// host serves a repository at every path to requests with the given Authorization header, and calls refuse for others.
func host(t *testing.T, authorization string, refuse func(http.ResponseWriter)) *git.Reader {
	backend := testutil.NewGitRepo(t, map[string]string{"a": "a"}).Handler()
	return &git.Reader{Dir: t.TempDir(), BaseURL: "https://bitbucket.org/", HTTP: inProcess(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != authorization {
			refuse(w)
			return
		}
		r.URL.Path = "/info/refs"
		backend.ServeHTTP(w, r)
	})}
}

func TestASignInPageMeansThatCredentialsAreRefused(t *testing.T) {
	for _, status := range []int{http.StatusFound, http.StatusNonAuthoritativeInfo} {
		reader := host(t, "Bearer "+password, func(w http.ResponseWriter) {
			if status == http.StatusFound {
				w.Header().Set("Location", "https://accounts.example/_signin?realm=x")
			}
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			w.WriteHeader(status)
		})
		const repo = "https://org@azure.example/org/project/_git/name"
		if _, err := reader.Resolve(t.Context(), repo, "main", nil); !git.IsDenied(err) || !strings.Contains(err.Error(), "check credentialsSecretRef") {
			t.Errorf("%d without credentials: %v", status, err)
		}

		if _, err := reader.Resolve(t.Context(), repo, "main", &fetch.Credentials{Token: password}); err != nil {
			t.Errorf("%d with a Bearer token: %v", status, err)
		}
	}
}

func TestBitbucketGetsItsUserNameForTokens(t *testing.T) {
	reader := host(t, fetch.Credentials{Username: "x-token-auth", Password: password}.Header(), func(w http.ResponseWriter) { w.WriteHeader(http.StatusUnauthorized) })
	for _, repo := range []string{"https://me@bitbucket.org/team/a.git", "team/b"} {
		if _, err := reader.Resolve(t.Context(), repo, "main", &fetch.Credentials{Token: password}); err != nil {
			t.Errorf("%s: %v", repo, err)
		}
	}
}

func TestNoRequestIsSentBeforeARateLimitEnds(t *testing.T) {
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	end := start.Add(2 * time.Minute)
	for name, tt := range map[string]struct {
		status int
		header map[string]string
	}{
		"seconds": {header: map[string]string{"Retry-After": "120"}},
		"a date":  {header: map[string]string{"Retry-After": end.Format(http.TimeFormat)}},
		"GitHub":  {http.StatusForbidden, map[string]string{"X-Ratelimit-Remaining": "0", "X-Ratelimit-Reset": strconv.FormatInt(end.Unix(), 10)}},
	} {
		var requests atomic.Int32
		other := fetch.Credentials{Username: "other", Password: password}
		reader := host(t, other.Header(), func(w http.ResponseWriter) {
			requests.Add(1)
			for key, value := range tt.header {
				w.Header().Set(key, value)
			}
			w.WriteHeader(cmp.Or(tt.status, http.StatusTooManyRequests))
		})
		for i, now := range []time.Time{start, end.Add(-time.Second), end} {
			reader.Now = func() time.Time { return now }
			_, err := reader.Resolve(t.Context(), "https://git.example/a", "main", nil)
			if want := int32(1 + i/2); !errors.Is(err, fetch.ErrTemporary) || !errors.As(err, new(*fetch.RateLimitError)) || requests.Load() != want {
				t.Errorf("%s, at %s: %v after %d requests, want a temporary error after %d", name, now, err, requests.Load(), want)
			}
			if _, err := reader.Resolve(t.Context(), "https://git.example/a", "main", &other); err != nil {
				t.Errorf("%s: another account is refused: %v", name, err)
			}
		}
	}
}

func TestForbiddenTokenIsNotSentInAnotherScheme(t *testing.T) {
	reader := host(t, "Bearer "+password, func(w http.ResponseWriter) { w.WriteHeader(http.StatusForbidden) })

	if _, err := reader.Resolve(t.Context(), "https://gitea.example/o/r", "main", &fetch.Credentials{Token: password}); !git.IsDenied(err) {
		t.Errorf("error = %v, want the 403", err)
	}
}

func TestAPICallsFollowRedirectsOnlyOnTheirOrigin(t *testing.T) {
	for _, c := range []struct {
		status   int
		location string
		want     string
	}{
		{http.StatusTemporaryRedirect, "https://api.example/repositories/1/pulls", "201 POST /repositories/1/pulls {}"},
		{http.StatusMovedPermanently, "/repositories/1/pulls", "201 POST /repositories/1/pulls {}"},
		{http.StatusTemporaryRedirect, "https://other.example/repositories/1/pulls", "307 "},
		{http.StatusTemporaryRedirect, "http://api.example/repositories/1/pulls", "307 "},
		{http.StatusTemporaryRedirect, "/repos/o/old/pulls", "307 "},
		{http.StatusFound, "/sign-in", "302 "},
	} {
		reader := &git.Reader{Dir: t.TempDir(), HTTP: inProcess(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/repos/o/old/pulls" {
				w.Header().Set("Location", c.location)
				w.WriteHeader(c.status)

				return
			}

			w.WriteHeader(http.StatusCreated)
			_, _ = io.WriteString(w, r.Method+" "+r.URL.Path+" ")
			_, _ = io.Copy(w, r.Body)
		})}
		access, _ := git.AccessFromSecret(map[string][]byte{"token": []byte(password)})
		repo, _ := reader.Open(t.Context(), "https://git.example/o/old", access)

		status, reply, _, err := repo.PostJSON(t.Context(), &url.URL{Scheme: "https", Host: "api.example", Path: "/repos/o/old/pulls"}, []byte("{}"), false)
		if got := fmt.Sprint(status, " ", string(reply)); err != nil || got != c.want {
			t.Errorf("%d to %s: got %q, %v; want %q", c.status, c.location, got, err, c.want)
		}
	}
}

func TestAnAccountMakesNoAPICallUntilItsLimitEnds(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	requests := 0
	reader := &git.Reader{Dir: t.TempDir(), Now: func() time.Time { return now }, HTTP: inProcess(func(w http.ResponseWriter, _ *http.Request) {
		requests++

		w.Header().Set("Retry-After", "1800")
		w.WriteHeader(http.StatusForbidden)
	})}

	for i, step := range []struct {
		token string
		after time.Duration
		want  int
	}{{"first", 0, 1}, {"first", 29 * time.Minute, 1}, {"second", 0, 2}, {"first", time.Minute, 3}} {
		now = now.Add(step.after)
		access, _ := git.AccessFromSecret(map[string][]byte{"token": []byte(step.token)})
		repo, _ := reader.Open(t.Context(), "https://git.example/o/r", access)

		_, _, retryAt, err := repo.GetJSON(t.Context(), &url.URL{Scheme: "https", Host: "git.example", Path: "/api"})
		if requests != step.want || err == nil || !retryAt.After(now) {
			t.Errorf("call %d: %d requests, retry at %s, error %v; want %d requests and a limit", i, requests, retryAt, err, step.want)
		}
	}
}

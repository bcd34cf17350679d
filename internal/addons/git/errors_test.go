package git_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/fetch"
)

func TestErrorClassification(t *testing.T) {
	for _, tt := range []struct {
		status int
		class  error
		want   string
	}{
		{http.StatusUnauthorized, fetch.ErrPermanent, "credentialsSecretRef"},
		{http.StatusForbidden, fetch.ErrPermanent, "grants access"},
		{http.StatusNotFound, fetch.ErrPermanent, "check the URL"},
		{http.StatusTeapot, fetch.ErrPermanent, "418"},
		{http.StatusTooManyRequests, fetch.ErrTemporary, "429"},
		{http.StatusBadGateway, fetch.ErrTemporary, "502"},
		{http.StatusFound, fetch.ErrPermanent, "use that URL"},
	} {
		t.Run(http.StatusText(tt.status), func(t *testing.T) {
			s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Location", "http://git.example/info/refs?token="+password)
				w.WriteHeader(tt.status)
				_, _ = w.Write([]byte(password))
			}))
			defer s.Close()
			reader := &git.Reader{Dir: t.TempDir(), HTTP: s.Client().Transport}
			_, err := reader.Resolve(t.Context(), s.URL, "main", nil)
			_, filesErr := reader.Files(t.Context(), s.URL, strings.Repeat("a", 40), nil)
			for _, err := range []error{err, filesErr} {
				if !errors.Is(err, tt.class) || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), password) {
					t.Errorf("error %v, want a %v that says %q", err, tt.class, tt.want)
				}
			}
		})
	}
	t.Run("no server", func(t *testing.T) {
		s := httptest.NewTLSServer(nil)
		s.Close()
		_, err := (&git.Reader{}).Resolve(t.Context(), s.URL, "main", nil)
		if !errors.Is(err, fetch.ErrTemporary) {
			t.Errorf("error %v", err)
		}
	})
	t.Run("no repository at a path", func(t *testing.T) {
		for _, dir := range []string{t.TempDir(), "/none"} {
			_, err := (&git.Reader{}).Resolve(t.Context(), dir, "main", nil)
			_, filesErr := (&git.Reader{}).Files(t.Context(), dir, strings.Repeat("a", 40), nil)
			if !errors.Is(err, fetch.ErrPermanent) || !errors.Is(filesErr, fetch.ErrPermanent) {
				t.Errorf("errors %v, %v", err, filesErr)
			}
		}
	})
	t.Run("an endless response", func(t *testing.T) {
		s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			for r.Context().Err() == nil {
				if _, err := w.Write(make([]byte, 1<<16)); err != nil {
					return
				}
			}
		}))
		defer s.Close()
		_, err := (&git.Reader{HTTP: s.Client().Transport}).Resolve(t.Context(), s.URL, "main", nil)
		if !errors.Is(err, fetch.ErrPermanent) || !strings.Contains(err.Error(), "400") {
			t.Errorf("error %v", err)
		}
	})
}

func TestAnEchoedLoginIsNotInTheError(t *testing.T) {
	for _, format := range []string{"%04xhello %s\n", "%04xERR x %s\n"} {
		s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, sent, _ := r.BasicAuth()
			_, _ = fmt.Fprintf(w, format, len(sent)+11, sent)
		}))

		_, err := (&git.Reader{HTTP: s.Client().Transport}).Resolve(t.Context(), s.URL, "main", &fetch.Credentials{Username: "u", Password: password})
		if err == nil || strings.Contains(err.Error(), password[:5]) || !strings.Contains(err.Error(), s.URL) {
			t.Errorf("%q: error %v, want the host and no password", format, err)
		}
		s.Close()
	}
}

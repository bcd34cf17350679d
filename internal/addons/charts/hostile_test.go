package charts

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestHTTPStatusClassification(t *testing.T) {
	for _, tt := range []struct {
		status int
		class  error
		want   string
	}{
		{http.StatusUnauthorized, ErrPermanent, "credentialsSecretRef"},
		{http.StatusForbidden, ErrPermanent, "access denied"},
		{http.StatusNotFound, ErrPermanent, "check the repository"},
		{http.StatusTooManyRequests, ErrTemporary, "retry"},
		{http.StatusInternalServerError, ErrTemporary, "retry"},
		{http.StatusServiceUnavailable, ErrTemporary, "retry"},
		{http.StatusNoContent, ErrPermanent, "unexpected response"},
		{http.StatusNotModified, ErrPermanent, "unexpected response"},
	} {
		t.Run(fmt.Sprint(tt.status), func(t *testing.T) {
			s := newSite(t)
			s.handle = func(w http.ResponseWriter, _ *http.Request) bool {
				w.WriteHeader(tt.status)
				return true
			}
			f, _ := newFetcher(t)
			src := s.source("")
			src.Repo += "?token=" + secret
			_, err := f.Resolve(t.Context(), src, nil)
			wantError(t, err, tt.class, tt.want, s.URL+"/charts/index.yaml?…", fmt.Sprint(tt.status))
			var known *Error
			if !errors.As(err, &known) || known.Status != tt.status {
				t.Errorf("the status is not in %#v", known)
			}
		})
	}
}

// endless sends spaces until the client disconnects.
func endless(w http.ResponseWriter, r *http.Request) bool {
	chunk := bytes.Repeat([]byte(" "), 32<<10)
	for r.Context().Err() == nil {
		if _, err := w.Write(chunk); err != nil {
			break
		}
	}
	return true
}

// stall sends the first line of a response, and then nothing.
func stall(w http.ResponseWriter, r *http.Request) bool {
	_, _ = fmt.Fprint(w, "entries:\n")
	_ = http.NewResponseController(w).Flush()
	<-r.Context().Done()
	return true
}

func bomb(w http.ResponseWriter, _ *http.Request) bool {
	w.Header().Set("Content-Encoding", "gzip")
	zipped := gzip.NewWriter(w)
	_, _ = zipped.Write(bytes.Repeat([]byte(" "), 64<<20))
	_ = zipped.Close()
	return true
}

func truncated(w http.ResponseWriter, _ *http.Request) bool {
	w.Header().Set("Content-Length", "100")
	_, _ = fmt.Fprint(w, "entries:\n")
	return true
}

// shortGzip sends a response that ends inside the gzip header.
func shortGzip(w http.ResponseWriter, r *http.Request) bool {
	w.Header().Set("Content-Encoding", "gzip")
	w.Header().Set("Content-Length", "100")
	_, _ = w.Write([]byte{0x1f, 0x8b})
	return true
}

func header(name, value string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set(name, value)
		return false
	}
}

func TestHostileServers(t *testing.T) {
	for _, tt := range []struct {
		name   string
		path   string
		answer func(http.ResponseWriter, *http.Request) bool
		class  error
		want   string
	}{
		{"an endless index", "index.yaml", endless, ErrPermanent, "larger than 1 MiB"},
		{"an endless archive", "shop-1.0.0.tgz", endless, ErrPermanent, "larger than 1 MiB"},
		{"a gzip bomb", "index.yaml", bomb, ErrPermanent, "larger than 1 MiB"},
		{"an index wrongly labelled as gzip", "index.yaml", header("Content-Encoding", "gzip"), ErrPermanent, "is not"},
		{"an unsupported encoding", "index.yaml", header("Content-Encoding", "br"), ErrPermanent, "Content-Encoding"},
		{"an index that stops coming", "index.yaml", stall, ErrTemporary, "sent nothing for too long"},
		{"an archive that stops coming", "shop-1.0.0.tgz", stall, ErrTemporary, "sent nothing for too long"},
		{"an index shorter than it says", "index.yaml", truncated, ErrTemporary, "unexpected EOF"},
		{"an archive shorter than it says", "shop-1.0.0.tgz", truncated, ErrTemporary, "unexpected EOF"},
		{"a compressed index shorter than it says", "index.yaml", shortGzip, ErrTemporary, "unexpected EOF"},
		{"a redirect loop", "index.yaml", redirectFrom("/charts/index.yaml", "/charts/index.yaml"), ErrPermanent, "more than 10 times"},
		{"a redirect with a password", "index.yaml", redirectFrom("/charts/index.yaml", "http://me:"+secret+"@127.0.0.1/"), ErrPermanent, "user name or password"},
		{"a redirect to a file", "index.yaml", redirectFrom("/charts/index.yaml", "file:///etc/hosts"), ErrPermanent, "does not begin with"},
		{"an oversized header", "index.yaml", header("X-Long", strings.Repeat("x", 1<<20)), ErrTemporary, "headers exceeded"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSite(t)
			s.serveShop(t, "1.0.0")
			s.handle = func(w http.ResponseWriter, r *http.Request) bool {
				return strings.HasSuffix(r.URL.Path, tt.path) && tt.answer(w, r)
			}
			f, _ := newFetcher(t)
			f.Limits = Limits{IndexBytes: 1 << 20, ArchiveBytes: 1 << 20}
			if strings.HasSuffix(tt.name, "stops coming") {
				f.Limits.Silence = 200 * time.Millisecond
			}
			_, _, err := get(t.Context(), f, s.source(""), nil)
			wantError(t, err, tt.class, tt.want, s.URL+"/charts/")
			if files, err := f.files.cacheDir().List(); err != nil || len(files) > 1 {
				t.Errorf("%d files are left, error %v", len(files), err)
			}
		})
	}
	t.Run("a redirect from https to http", func(t *testing.T) {
		s, plain := newTLSSite(t), newSite(t)
		s.handle = redirectFrom("/charts/index.yaml", plain.URL+"/")
		f, _ := newFetcher(t, s)
		_, err := f.Resolve(t.Context(), s.source(""), nil)
		wantError(t, err, ErrPermanent, "redirects from https to http")
		if len(plain.received) > 0 {
			t.Error("the redirect was followed")
		}
	})
	t.Run("a response slower than the caller's deadline", func(t *testing.T) {
		s := newSite(t)
		s.handle = stall
		f, _ := newFetcher(t)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		_, err := f.Resolve(ctx, s.source(""), nil)
		wantError(t, err, context.DeadlineExceeded)
	})
	t.Run("a gzip-encoded index", func(t *testing.T) {
		s := newSite(t)
		s.serveShop(t, "1.0.0")
		s.handle = func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.HasSuffix(r.URL.Path, "index.yaml") || r.Header.Get("Accept-Encoding") != "gzip" {
				return false
			}
			w.Header().Set("Content-Encoding", "gzip")
			zipped := gzip.NewWriter(w)
			_, _ = zipped.Write(s.files[r.URL.Path])
			_ = zipped.Close()
			return true
		}
		f, _ := newFetcher(t)
		_, _, err := get(t.Context(), f, s.source(""), nil)
		must(t, err)
	})
}

//go:build soak

package crawl

import (
	"context"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	originPageSize = 1000
	// originLatency is the time that an origin takes to serve a page. It refuses at once.
	originLatency = 250 * time.Millisecond

	pagesPerLogin      = 30
	cursorBatches      = 30
	imagesUntilRefusal = 8
)

// origin starts a site with a state of its own, which runs until the test ends.
type origin func(*testing.T) http.Handler

// realLimiter runs a script of testdata/limiters. As behind a load balancer, it gets the address in X-Forwarded-For.
func realLimiter(program, script string, args ...string) origin {
	return func(t *testing.T) http.Handler {
		dir := t.TempDir()
		target := &url.URL{Scheme: "http", Host: testutil.ReserveAddress(t)}

		group := must(child.NewGroup(dir))
		process := must(group.Start(child.Spec{
			Name:         "limiter",
			Command:      append([]string{localtest.Program(t, program), must(filepath.Abs("testdata/limiters/" + script))}, args...),
			Env:          []string{"BIN=" + localtest.Dir(t), "DIR=" + dir, "PORT=" + target.Port(), fmt.Sprint("PAGE_SIZE=", originPageSize)},
			KeepsNothing: true,
		}))

		t.Cleanup(func() { check(group.Stop(context.Background())) })

		eventually.Within(t, script+" listens", serverTimeout, func() bool {
			select {
			case <-process.Done():
				t.Fatal(process.Exit())
			default:
			}

			conn, err := net.Dial("tcp", target.Host)

			return err == nil && conn.Close() == nil
		})

		return httputil.NewSingleHostReverseProxy(target)
	}
}

// expiringLogin answers 403 once the cookie of /login has been used for pagesPerLogin pages.
func expiringLogin(*testing.T) http.Handler {
	var login, used atomic.Int32

	mux := http.NewServeMux()
	mux.HandleFunc("/login", func(w http.ResponseWriter, _ *http.Request) {
		used.Store(0)
		w.Header().Set("Set-Cookie", fmt.Sprint("session=", login.Add(1)))
		writePage(w, http.StatusOK)
	})
	mux.HandleFunc("/orders/", func(w http.ResponseWriter, r *http.Request) {
		expired := r.Header.Get("Cookie") != fmt.Sprint("session=", login.Load()) || used.Add(1) > pagesPerLogin
		writePage(w, refuseIf(expired, http.StatusForbidden))
	})

	return mux
}

// serverCursor returns the next batch number for each GET, and then nothing. Every fifth record is forbidden.
func serverCursor(*testing.T) http.Handler {
	var cursor atomic.Int32

	mux := http.NewServeMux()
	mux.HandleFunc("/api/next", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)

		if batch := cursor.Add(1); batch <= cursorBatches {
			_, _ = fmt.Fprint(w, batch)
		}
	})
	mux.HandleFunc("/api/records/{batch}", func(w http.ResponseWriter, r *http.Request) {
		batch, _ := strconv.Atoi(r.PathValue("batch"))
		writePage(w, refuseIf(batch%5 == 0, http.StatusForbidden))
	})

	return mux
}

// failingImageHost serves pages with an image on another host, which answers 429 after imagesUntilRefusal images.
func failingImageHost(*testing.T) http.Handler {
	var images atomic.Int32

	mux := http.NewServeMux()
	mux.HandleFunc("/images/", func(w http.ResponseWriter, _ *http.Request) {
		writePage(w, refuseIf(images.Add(1) > imagesUntilRefusal, http.StatusTooManyRequests))
	})
	mux.HandleFunc("/{page}", func(w http.ResponseWriter, r *http.Request) {
		page, _ := strconv.Atoi(r.PathValue("page"))
		text := fmt.Sprintf(`%s<img src="https://%s/images/%d.jpg">`, pageHead, html.EscapeString(imageHost(r.Host)), page)

		w.WriteHeader(http.StatusOK)
		_, _ = fmt.Fprintf(w, "%-*s", originPageSize, text)
	})

	return mux
}

func imageHost(site string) string { return "cdn-" + site }

// refusesUnder refuses the paths with a prefix, whatever the address.
func refusesUnder(prefix string, status int) origin {
	return func(*testing.T) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			writePage(w, refuseIf(strings.HasPrefix(r.URL.Path, prefix), status))
		})
	}
}

// refusesPages answers 429 for some of the pages /1, /2 and so on, whatever the address. retryAfter may be empty.
func refusesPages(refused func(page int) bool, retryAfter string) origin {
	return func(*testing.T) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			page, _ := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/"))

			if refused(page) && retryAfter != "" {
				w.Header().Set("Retry-After", retryAfter)
			}

			writePage(w, refuseIf(refused(page), http.StatusTooManyRequests))
		})
	}
}

func writePage(w http.ResponseWriter, status int) {
	w.WriteHeader(status)
	_, _ = io.WriteString(w, strings.Repeat("x", originPageSize))
}

// meter counts the responses of an origin, and adds originLatency. The origin must call WriteHeader.
type meter struct {
	origin          http.Handler
	served, refused atomic.Int32
}

func (m *meter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.origin.ServeHTTP(meteredResponse{w, m}, r)
}

type meteredResponse struct {
	http.ResponseWriter

	meter *meter
}

func (w meteredResponse) WriteHeader(status int) {
	if status == http.StatusOK {
		w.meter.served.Add(1)
		time.Sleep(originLatency)
	} else {
		w.meter.refused.Add(1)
	}

	w.ResponseWriter.WriteHeader(status)
}

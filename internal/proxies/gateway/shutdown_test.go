package gateway

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestShutdownServesALastRequestOnEachConnection(t *testing.T) {
	w := newTestEnv(t, func(o *Options) {
		o.ShutdownGrace = time.Minute
		o.ShutdownDelay = time.Minute
	})

	release := make(chan struct{})
	w.add("a", serve(t, func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			must(rw.Write(make([]byte, 1<<20)))
			<-release
		}
	}).URL, 10)

	_, idle := w.send(anyProxy, http.MethodGet, shop, "\r\n")
	download, busy := w.send(anyProxy, http.MethodGet, "http://shop.example/slow", "\r\n")

	var stopping sync.WaitGroup
	defer stopping.Wait()

	stopping.Go(w.stop)
	eventually.Until(t, "the gateway drains", w.gateway.draining.Load)
	close(release)
	must(io.Copy(io.Discard, download.Body))

	for name, conn := range map[string]net.Conn{"idle": idle, "busy": busy} {
		must(fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: shop.example\r\nProxy-Authorization: Basic %s\r\n\r\n", shop, base64.StdEncoding.EncodeToString([]byte(anyProxy))))

		last, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || last.StatusCode != http.StatusOK || !last.Close {
			t.Errorf("%s connection: got %v, %v; want 200 with Connection: close", name, last, err)
		}
	}
}

func TestShutdownEndsATunnelAfterAWholeResponse(t *testing.T) {
	g := newSite(t, "", nameProxy).replica(func(o *Options) {
		o.ShutdownDelay = time.Hour
		o.ShutdownGrace = 0
	})

	tunnel := g.openOpaque("name=a:crawler-token")
	equal(t, "the page", tunnel.get(), "a")

	var stopping sync.WaitGroup
	defer stopping.Wait()
	defer func() { _ = tunnel.Close() }()

	stopping.Go(g.stop)
	eventually.Until(t, "the gateway drains", g.gateway.draining.Load)
	equal(t, "the page after the grace period", tunnel.get(), "a")

	// The clock stands still, so the tunnel is never idle, and only a response can end it.
	eventually.Until(t, "the tunnel ends", func() bool { return tunnel.get() == "closed" })
}

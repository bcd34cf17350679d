//go:build soak && node

package install

import (
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

// This file provides the servers that a production release depends on.

func (p *production) serveSite() {
	config := &tls.Config{Certificates: p.site.config.Certificates}
	serve(p.t, tls.NewListener(listenOnNode(p.t, 443), config), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(4 * crawlPause) // so that a tunnel usually has a request in progress
		local.EchoHandler().ServeHTTP(w, r)
	}))
	p.vars["SITE"] = "https://" + p.vars["NODE"] + "/"
}

// serveTemporal runs Temporal behind mTLS, at the address that the production values name.
func (p *production) serveTemporal() {
	port := testutil.ReservePort(p.t)
	startDaemon(p.t, "temporal", nil, localtest.Program(p.t, "temporal"), "server", "start-dev", "--headless", "--ip=127.0.0.1", "--port", port,
		"--namespace=fairlead", "--dynamic-config-value=frontend.enableServerVersionCheck=false")

	cert := issue(p.t, p.t.TempDir(), "temporal-frontend.temporal.svc")
	cert.config.NextProtos = []string{"h2"}
	relayAll(p.t, tls.NewListener(listenOnNode(p.t, 7233), cert.config), loopback(port))
	p.kubectl("create", "secret", "generic", "temporal-client", "--from-file", cert.dir, "--from-file=ca.crt="+cert.certFile())
}

// serveDatabase gives the pods a database, and a role that owns nothing else.
func (p *production) serveDatabase() {
	dsn, err := url.Parse(p.database.DSN("postgres"))
	check(p.t, err)
	relayAll(p.t, listenOnNode(p.t, 5432), dsn.Host)

	p.sql("CREATE ROLE leases LOGIN")
	p.sql("CREATE DATABASE leases OWNER leases")
	p.setPassword("first")
}

// setPassword changes the role's password, and then its Secret.
func (p *production) setPassword(password string) {
	p.sql("ALTER ROLE leases PASSWORD '" + password + "'")

	uri := "postgres://leases:" + password + "@" + p.vars["NODE"] + "/leases?sslmode=disable"
	p.kubectl("apply", "--filename", tempFile(p.t, "apiVersion: v1\nkind: Secret\nmetadata: {name: fairlead-postgres}\nstringData:\n  uri: "+uri))
}

// sql runs a statement as the superuser, and returns its number of rows.
func (p *production) sql(statement string) int64 {
	session, err := pgx.Connect(p.t.Context(), p.database.DSN("postgres"))
	check(p.t, err)

	defer func() { _ = session.Close(context.Background()) }()

	result, err := session.Exec(p.t.Context(), statement)
	check(p.t, err)

	return result.RowsAffected()
}

// serveVendorProxy returns the address of a new forward proxy that reaches only the node.
func (p *production) serveVendorProxy() string {
	plain := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: &http.Transport{DisableKeepAlives: true}}
	proxy := serve(p.t, listenOnNode(p.t, 0), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Hostname() != p.vars["NODE"]:
			w.WriteHeader(http.StatusForbidden)
		case r.Method != http.MethodConnect:
			plain.ServeHTTP(w, r)
		default:
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
				relay(p.t.Context(), conn, r.URL.Host)
			}
		}
	}))

	return strings.TrimPrefix(proxy, "http://")
}

func listenOnNode(t *testing.T, port int) net.Listener {
	listener, err := localtest.Node(t).Node.Listen(port)
	check(t, err)

	return listener
}

// serve serves until the test ends, and returns the URL.
func serve(t *testing.T, listener net.Listener, handler http.Handler) string {
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler, ErrorLog: log.New(io.Discard, "", 0)}}
	server.Start()
	t.Cleanup(server.Close)

	return server.URL
}

// relayAll connects each client of listener to address, until the test ends.
func relayAll(t *testing.T, listener net.Listener, address string) {
	var relays sync.WaitGroup

	t.Cleanup(func() {
		_ = listener.Close()
		relays.Wait()
	})

	relays.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}

			relays.Go(func() { relay(t.Context(), conn, address) })
		}
	})
}

func relay(ctx context.Context, client net.Conn, address string) {
	var upload sync.WaitGroup
	defer upload.Wait()
	defer func() { _ = client.Close() }()

	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}

	defer context.AfterFunc(ctx, func() { _ = server.Close() })()

	upload.Go(func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	})

	_, _ = io.Copy(client, server)
}

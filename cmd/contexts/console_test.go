package contexts_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/access"
)

var freePorts = contexts.Ports{Console: "0", TemporalUI: "0", Temporal: "0"}

// reply is what a browser gets, without following a redirect.
type reply struct {
	Status                    int
	SetCookie, Location, Body string
}

// showRequest is a page that shows a request's host and credentials. With ?token=, it sets a session cookie with that value.
func showRequest(w http.ResponseWriter, r *http.Request) {
	if token := r.FormValue("token"); token != "" {
		http.SetCookie(w, access.NewSessionCookie(access.SessionCookieName(r.Host), token, 60, r.TLS != nil))
	}

	_, _ = fmt.Fprintf(w, "%s [%s] [%s]", r.Host, r.Header.Get("Cookie"), r.Header.Get("Authorization")+r.Header.Get(access.TokenHeader))
}

// newOperator returns a cluster whose user may get the operator token.
func newOperator(t *testing.T) *cluster {
	c := newCluster(t)
	c.grant(listPods, getSecret("main-tokens"), forwardPort)
	c.addSecret("main-tokens", map[string]string{"operator": "o/p", "read": "ro"})

	return c
}

// serveConsole forwards until the test ends. It returns the links, the console's address, and the warnings at the start.
func (c *cluster) serveConsole(ports contexts.Ports) (links contexts.Links, host, warnings string) {
	c.connect("<nil>")

	var warned strings.Builder

	ctx, stop := context.WithCancel(c.t.Context())
	ready := make(chan contexts.Links)
	done := make(chan error, 1)

	go func() {
		done <- c.context.ServeConsole(ctx, ports, func(words ...any) { fmt.Fprintln(&warned, words...) }, func(l contexts.Links) { ready <- l })
	}()

	select {
	case links = <-ready:
	case err := <-done:
		c.t.Fatal(err)
	}

	c.t.Cleanup(func() {
		stop()
		c.check(<-done)
	})

	link, err := url.Parse(links.SignIn)
	c.check(err)

	return links, link.Host, warned.String()
}

func (c *cluster) browse(method, address, cookies string) reply {
	c.t.Helper()

	request, err := http.NewRequestWithContext(c.t.Context(), method, address, http.NoBody)
	c.check(err)
	request.Header.Set("Cookie", cookies)

	response, err := http.DefaultTransport.RoundTrip(request)
	c.check(err)

	defer func() { _ = response.Body.Close() }()

	body, err := io.ReadAll(response.Body)
	c.check(err)

	return reply{
		Status: response.StatusCode, SetCookie: response.Header.Get("Set-Cookie"), Location: response.Header.Get("Location"), Body: strings.TrimSpace(string(body)),
	}
}

func (c *cluster) wantReply(method, address, cookies string, want reply) {
	c.t.Helper()

	if diff := cmp.Diff(want, c.browse(method, address, cookies)); diff != "" {
		c.t.Errorf("%s %s with the cookies %q (-want +got):\n%s", method, address, cookies, diff)
	}
}

// signIn opens an address that starts a session, and returns the cookie. It must hold only a handle.
func (c *cluster) signIn(address string) string {
	c.t.Helper()

	got := c.browse("GET", address, "").SetCookie

	match := regexp.MustCompile(`^(fairlead_session_\d+=[A-Z2-7]{26}); Path=/; Max-Age=\d+; HttpOnly; SameSite=Lax$`).FindStringSubmatch(got)
	if match == nil {
		c.t.Fatalf("Set-Cookie = %q, want a random handle", got)
	}

	return match[1]
}

func TestTheLinkSignsInOneBrowser(t *testing.T) {
	t.Parallel()

	c := newOperator(t)
	c.startPod(c.newPod("main", "api", "api-1"), map[string]http.HandlerFunc{"8090": showRequest})
	links, host, _ := c.serveConsole(freePorts)

	refused := reply{Status: 401, Body: "This sign-in link is invalid or was already used. Restart `fairlead console` for a new one."}
	redirect := `<a href="/">See Other</a>.`

	c.wantReply("GET", links.SignIn+"x", "", refused)
	c.wantReply("POST", links.SignIn, "", refused)
	cookie := c.signIn(links.SignIn)
	c.wantReply("GET", links.SignIn, "", refused)
	c.wantReply("GET", links.SignIn, access.SessionCookieName(host)+"=stale", refused)
	c.wantReply("GET", links.SignIn, cookie, reply{Status: 303, Location: "/", Body: redirect})

	name := access.SessionCookieName(host)
	anonymous := reply{Status: 200, Body: host + " [] []"}
	signedIn := reply{Status: 200, Body: host + " [] [o/p]"}

	c.wantReply("GET", "http://"+host, "", anonymous)
	c.wantReply("GET", "http://"+host, name+"=o%2Fp", anonymous)
	c.wantReply("GET", "http://"+host+"/v1/tokens", cookie, anonymous)
	c.wantReply("GET", "http://"+host, cookie, signedIn)

	// The handle means nothing to the next command.
	_, next, _ := c.serveConsole(freePorts)
	c.wantReply("GET", "http://"+next, strings.Replace(cookie, name, access.SessionCookieName(next), 1), reply{Status: 200, Body: next + " [] []"})

	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+host+"/logout", http.NoBody)
	c.check(err)

	request.Header = http.Header{"Cookie": {cookie}, "Sec-Fetch-Site": {"same-site"}}
	response, err := http.DefaultTransport.RoundTrip(request)
	c.check(err)
	c.check(response.Body.Close())

	if response.StatusCode != http.StatusForbidden {
		t.Errorf("status for a form on another port = %d, want 403", response.StatusCode)
	}

	c.wantReply("GET", "http://"+host, cookie, signedIn)
	c.wantReply("POST", "http://"+host+"/logout", cookie, reply{Status: 303, Location: "/login", SetCookie: name + "=; Path=/; Max-Age=0; HttpOnly; SameSite=Lax"})
	c.wantReply("GET", "http://"+host, cookie, anonymous)
}

func TestAPodGetsOnlyItsOwnSessionCookie(t *testing.T) {
	t.Parallel()

	c := newOperator(t)
	c.startPod(c.newPod("main", "api", "api-1", "--tls-cert-file=tls.crt"), map[string]http.HandlerFunc{"8090": showRequest})
	c.startPod(c.newPod("main", "temporal", "temporal-1"), map[string]http.HandlerFunc{"8233": showRequest})
	links, host, _ := c.serveConsole(freePorts)

	name := access.SessionCookieName(host)
	cookie := c.signIn(links.SignIn)
	ui := access.SessionCookieName(strings.TrimPrefix(links.TemporalUI, "http://"))
	all := "fairlead_session=a; fairlead_session_1=o%2Fp; _csrf=x; " + cookie + "; " + strings.Replace(cookie, name, ui, 1)
	c.wantReply("GET", "http://"+host, all, reply{Status: 200, Body: host + " [_csrf=x] [o/p]"})
	c.wantReply("GET", links.TemporalUI+"/api/v1/namespaces", all, reply{Status: 200, Body: strings.TrimPrefix(links.TemporalUI, "http://") + " [_csrf=x] []"})

	// This cookie is another cluster's, which had the port earlier. This pod sets the same value, over TLS.
	cookie = c.signIn("http://" + host + "?token=mine")
	c.wantReply("GET", "http://"+host, name+"=mine", reply{Status: 200, Body: host + " [] []"})
	c.wantReply("GET", "http://"+host, cookie, reply{Status: 200, Body: host + " [" + name + "=mine] []"})

	if page := c.browse("GET", links.TemporalUI, ""); !strings.Contains(page.Body, "/_app/immutable/entry/") {
		t.Errorf("the Temporal UI's page is %+v, want the embedded one", page)
	}

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, links.TemporalUI, http.NoBody)
	c.check(err)

	request.Host = "site.example"
	response, err := http.DefaultTransport.RoundTrip(request)
	c.check(err)
	c.check(response.Body.Close())

	if response.StatusCode != http.StatusMisdirectedRequest {
		t.Errorf("status for another host name = %d, want 421", response.StatusCode)
	}
}

func TestEachForwardWorksWhileTheOtherPodIsMissing(t *testing.T) {
	t.Parallel()

	c := newOperator(t)
	c.startPod(c.newPod("main", "worker", "worker-1"), nil)
	stopTemporal := c.startPod(c.newPod("main", "temporal", "temporal-1"), map[string]http.HandlerFunc{"8233": showRequest})
	links, host, _ := c.serveConsole(freePorts)

	missing := func(component string) reply {
		return reply{Status: 502, Body: "fairlead console: no " + component + " pod is ready in namespace " + c.namespace + "\nReload this page to try again."}
	}

	c.wantReply("GET", "http://"+host, "", missing("api"))
	c.wantReply("GET", links.TemporalUI+"/api/v1/namespaces", "", reply{Status: 200, Body: strings.TrimPrefix(links.TemporalUI, "http://") + " [] []"})

	stopTemporal()
	c.startPod(c.newPod("main", "api", "api-1"), map[string]http.HandlerFunc{"8090": showRequest})
	c.wantReply("GET", "http://"+host, "", reply{Status: 200, Body: host + " [] []"})

	links, _, _ = c.serveConsole(freePorts)
	c.wantReply("GET", links.TemporalUI, "", missing("temporal"))
}

func TestTemporalsPortIsFullDuplex(t *testing.T) {
	t.Parallel()

	echo, err := net.Listen("tcp", "127.0.0.1:0")
	c := newOperator(t)
	c.check(err)

	var running sync.WaitGroup

	defer running.Wait()
	defer func() { _ = echo.Close() }()

	running.Go(func() {
		if conn, err := echo.Accept(); err == nil {
			_, _ = io.Copy(conn, conn) // ends when the forward passes the client's close on
			_ = conn.Close()
		}
	})

	c.addPod("main", "api-1")
	c.startPod(c.newPod("main", "temporal", "temporal-1"), nil)
	c.pods.Store("temporal-1:7233", echo.Addr().String())
	links, _, _ := c.serveConsole(freePorts)

	conn, err := net.Dial("tcp", links.TemporalAddress)
	c.check(err)

	defer func() { _ = conn.Close() }()

	// This is more than the buffers on the way hold.
	sent := bytes.Repeat([]byte(rand.Text()), 1<<20)
	running.Go(func() { _, _ = conn.Write(sent) })

	received := make([]byte, len(sent))
	if _, err := io.ReadFull(conn, received); err != nil || !bytes.Equal(received, sent) {
		t.Errorf("the echo differs from the %d bytes sent (error %v)", len(sent), err)
	}
}

func TestTemporalIsForwardedOnlyIfItIsTheChartsAndTheUserAnOperator(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		temporal, secret, wantUI, wantWarning string
	}{
		"another Temporal": {temporal: "temporal.example:7233", secret: "main-tokens", wantUI: "https://ui.example"},
		"the read token":   {secret: "main-read-token", wantWarning: "not forwarded with the read token"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			c := newCluster(t)
			c.grant(listPods, getSecret(test.secret), forwardPort)
			c.addSecret("main-tokens", map[string]string{"operator": "op"})
			c.addSecret("main-read-token", map[string]string{"read": "ro"})

			pod := c.newPod("main", "api", "api-1", "--temporal-ui-url=https://ui.example")
			if api := &pod.Spec.Containers[0]; test.temporal != "" {
				api.Env = append(api.Env, corev1.EnvVar{Name: "TEMPORAL_ADDRESS", Value: test.temporal})
			}

			c.startPod(pod, map[string]http.HandlerFunc{"8090": showRequest})
			links, _, warnings := c.serveConsole(freePorts)

			if diff := cmp.Diff(contexts.Links{SignIn: links.SignIn, TemporalUI: test.wantUI, TemporalNamespace: "prod"}, links); diff != "" {
				t.Errorf("links (-want +got):\n%s", diff)
			}

			if !strings.Contains(warnings, test.wantWarning) {
				t.Errorf("warnings = %q, want %q", warnings, test.wantWarning)
			}
		})
	}
}

func TestASecondConsoleTakesAnotherPortAndSaysSo(t *testing.T) {
	t.Parallel()

	c := newOperator(t)
	c.addPod("main", "api-1")
	_, first, _ := c.serveConsole(freePorts)

	ports := freePorts
	ports.Console = strings.TrimPrefix(first, "127.0.0.1:")

	_, second, warnings := c.serveConsole(ports)
	if want := "lead to whatever listens on " + ports.Console; second == first || !strings.Contains(warnings, want) {
		t.Errorf("address = %s and warnings = %q, want another address than %s, and %q", second, warnings, first, want)
	}
}

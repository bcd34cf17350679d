package contexts

import (
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"net/http/httputil"
	"path"
	"strings"
	"sync"
	"sync/atomic"

	"example.com/fairlead/internal/pkg/access"
)

// signInPrefix starts the path of every sign-in link. The console has no such page.
const signInPrefix = "/sign-in/"

// browserProxy passes a browser's requests to a pod.
//
// A browser sends its cookies to every port of 127.0.0.1, also after the command has ended. So its session cookie holds
// only a random handle, which this proxy replaces on the way to its own pod.
type browserProxy struct {
	httputil.ReverseProxy

	// sessions maps each handle to its session.
	sessions sync.Map
}

// session is what a pod gets in place of a handle.
type session struct {
	cookie string
	// token replaces cookie in the session of the sign-in link.
	token string
}

func newBrowserProxy(transport http.RoundTripper) *browserProxy {
	p := &browserProxy{}
	p.ReverseProxy = httputil.ReverseProxy{
		Transport: transport, FlushInterval: -1, Rewrite: p.rewrite, ModifyResponse: p.adoptCookies,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, "fairlead console: "+err.Error()+"\nReload this page to try again.", http.StatusBadGateway)
		},
	}

	return p
}

// rewrite retains the Host header, from which the console derives its cookie's name and its own origin.
func (p *browserProxy) rewrite(r *httputil.ProxyRequest) {
	r.Out.URL.Scheme = "http" // the transport adds TLS if the pod has it
	r.Out.URL.Host = "pod"    // and chooses the pod
	r.Out.Header.Set("X-Forwarded-Proto", "http")
	r.Out.Header.Del("Cookie")

	for _, cookie := range r.In.Cookies() {
		if !strings.HasPrefix(cookie.Name, access.SharedSession) {
			r.Out.AddCookie(cookie)
		}
	}

	// The API would take the token, and thereby let a handle serve as one.
	s, ok := p.sessionOf(r.In)
	if !ok || strings.HasPrefix(path.Clean(r.In.URL.Path), "/v1/") {
		return
	}

	if s.token != "" {
		r.Out.Header.Set(access.TokenHeader, s.token)
	} else {
		r.Out.AddCookie(access.NewSessionCookie(access.SessionCookieName(r.In.Host), s.cookie, 0, false))
	}
}

func (p *browserProxy) newHandle(s session) string {
	handle := rand.Text()
	p.sessions.Store(handle, s)

	return handle
}

func (p *browserProxy) sessionOf(r *http.Request) (session, bool) {
	stored, _ := p.sessions.Load(handleIn(r))
	s, ok := stored.(session)

	return s, ok
}

// handleIn returns the value of the request's session cookie, or "".
func handleIn(r *http.Request) string {
	cookie, err := r.Cookie(access.SessionCookieName(r.Host))
	if err != nil {
		return ""
	}

	return cookie.Value
}

// adoptCookies replaces the pod's session cookies with handles. It also removes the attribute Secure, which a pod with
// TLS sets, because the browser uses plain HTTP.
func (p *browserProxy) adoptCookies(response *http.Response) error {
	cookies := response.Cookies()
	response.Header.Del("Set-Cookie")

	for _, cookie := range cookies { // #nosec G124 -- see above
		if strings.HasPrefix(cookie.Name, access.SharedSession) && cookie.Value != "" {
			cookie.Value = p.newHandle(session{cookie: cookie.Value})
		}

		cookie.Secure = false
		response.Header.Add("Set-Cookie", cookie.String())
	}

	return nil
}

// consoleProxy is a browserProxy that also serves one link, which signs one browser in.
type consoleProxy struct {
	*browserProxy

	token, signInPath string
	used              atomic.Bool
}

func newConsoleProxy(transport http.RoundTripper, token string) *consoleProxy {
	return &consoleProxy{browserProxy: newBrowserProxy(transport), token: token, signInPath: signInPrefix + rand.Text()}
}

func (p *consoleProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case strings.HasPrefix(r.URL.Path, signInPrefix):
		p.signIn(w, r)
	case r.Method == http.MethodPost && r.URL.Path == "/logout":
		p.signOut(w, r)
	default:
		p.browserProxy.ServeHTTP(w, r)
	}
}

// signOut ends the session here, because the pod does not know the handle, and a reader's Role allows no POST.
func (p *consoleProxy) signOut(w http.ResponseWriter, r *http.Request) {
	p.sessions.Delete(handleIn(r))
	http.SetCookie(w, access.NewSessionCookie(access.SessionCookieName(r.Host), "", -1, false))
	http.Redirect(w, r, "/login", http.StatusSeeOther)
}

func (p *consoleProxy) signIn(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")

	isLink := r.Method == http.MethodGet && subtle.ConstantTimeCompare([]byte(r.URL.Path), []byte(p.signInPath)) == 1
	_, isSignedIn := p.sessionOf(r)

	switch {
	case isLink && !p.used.Swap(true):
		handle := p.newHandle(session{token: p.token})
		http.SetCookie(w, access.NewSessionCookie(access.SessionCookieName(r.Host), handle, access.SessionSeconds, false))
	case !isSignedIn:
		http.Error(w, "This sign-in link is invalid or was already used. Restart `fairlead console` for a new one.", http.StatusUnauthorized)

		return
	}

	http.Redirect(w, r, "/", http.StatusSeeOther)
}

package console

import (
	"crypto/subtle"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/api/server"
)

const (
	cookieName     = "fairlead_session"
	sessionSeconds = 12 * 60 * 60
)

// localPath matches redirect targets that cannot leave this site.
var localPath = regexp.MustCompile(`^/[a-z][^\\\s]*$`)

// user is the owner of a token.
type user struct {
	Name   string         `json:"name"`
	Scopes []server.Scope `json:"scopes"`
}

// Operator reports whether to offer actions. The API enforces the scope.
func (u user) Operator() bool { return slices.Contains(u.Scopes, server.ScopeOperator) }

// Reader reports whether the user may see more than the list of proxies.
func (u user) Reader() bool { return u.Operator() || slices.Contains(u.Scopes, server.ScopeRead) }

// loginRoutes adds the pages that need no session.
func (c *console) loginRoutes(mux *http.ServeMux) {
	mux.Handle("GET /login", c.handle(loginForm))
	mux.Handle("POST /login", c.handle(login))
	mux.Handle("POST /logout", c.handle(logout))
}

// signedIn checks the token on every request, so revoking it ends the session.
func signedIn(next handler) handler {
	return func(r *request) error {
		if cookie, err := r.Cookie(cookieName); err == nil {
			r.token, _ = url.QueryUnescape(cookie.Value)
		}
		if r.get("/v1/whoami", &r.user) == nil {
			return next(r)
		}
		if r.Method != http.MethodGet {
			// A redirect would discard what the user typed.
			return &refusal{status: http.StatusUnauthorized, Message: "Your session has ended. Sign in from another tab, then reload this page to submit the form again."}
		}
		return r.redirect("/login?next=" + url.QueryEscape(r.URL.RequestURI()))
	}
}

// needsRead guards pages that read the cluster without going through the API.
func needsRead(next handler) handler {
	return func(r *request) error {
		if !r.user.Reader() {
			return &refusal{status: http.StatusForbidden, Message: "This page requires a token with the read or operator scope."}
		}
		return next(r)
	}
}

func loginForm(r *request) error {
	c, code := r.console, r.Form.Get("code")
	if code == "" {
		return r.show("login", "Sign in", nil, nil)
	}
	if subtle.ConstantTimeCompare([]byte(code), []byte(c.LoginCode)) != 1 || c.codeUsed.Swap(true) {
		return r.show("login", "Sign in", nil, &refusal{status: http.StatusUnauthorized, Message: "This login link is invalid or was already used. Sign in with a token."})
	}
	r.setCookie(c.LoginToken, sessionSeconds)
	return r.redirect("/")
}

func login(r *request) error {
	r.token = strings.TrimSpace(r.PostForm.Get("token"))
	if err := r.get("/v1/whoami", nil); err != nil {
		refused := refusalOf(err)
		if refused.status == http.StatusUnauthorized {
			refused.Message = "That token is not valid."
		}
		return r.show("login", "Sign in", nil, refused)
	}
	r.setCookie(r.token, sessionSeconds)
	if next := r.Form.Get("next"); localPath.MatchString(next) {
		return r.redirect(next)
	}
	return r.redirect("/")
}

func logout(r *request) error {
	r.setCookie("", -1)
	return r.redirect("/login")
}

func (r *request) setCookie(token string, maxAge int) {
	http.SetCookie(r.w, &http.Cookie{ // #nosec G124 -- Secure would lock out plain HTTP, as in a port-forward
		Name: cookieName, Value: url.QueryEscape(token), Path: "/", MaxAge: maxAge,
		HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://"),
	})
}

package gateway

import (
	"encoding/base64"
	"errors"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
)

// parsedLogin is a login in a form that cmp can compare.
type parsedLogin struct {
	Token, Session string
	Intercept      bool
	Terms          attributes.Terms
}

func basicLogin(user, token string) (parsedLogin, error) {
	header := "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+token))
	p := &peer{request: http1.Head{Fields: []http1.Field{{Name: "Proxy-Authorization", Value: header}}}}
	if err := p.authenticate(); err != nil {
		return parsedLogin{}, err
	}
	return parsedLogin{p.login.token, p.login.session, p.login.intercept, p.login.selection.Terms}, nil
}

// FuzzBasicLogin checks that errors are constants, which cannot quote a token, and that a login
// does not depend on the order of its options or on whether the client decoded the proxy URL.
func FuzzBasicLogin(f *testing.F) {
	for _, user := range []string{"any", "", "region=eu,country=de|fr,kind!=mobile", "session=cart-1, intercept", "pool=a,pool=b", "pool=a", "pool=>", "a=100%", "secret", "session=a,session=b"} {
		f.Add(user, []byte("\xfb\xff\xfe\x01"))
	}
	f.Fuzz(func(t *testing.T, user string, secret []byte) {
		// Basic authentication cannot carry a colon in the user name.
		if len(secret) == 0 || len(user)+len(secret) > maxLoginBytes/8 || strings.Contains(user, ":") {
			return
		}
		token := base64.StdEncoding.EncodeToString(secret)
		want, err := basicLogin(user, token)
		if err != nil {
			isExactly := func(constant error) bool { return errors.Is(err, constant) && err.Error() == constant.Error() }
			if !isExactly(errOptions) && !isExactly(errPoolOrder) {
				t.Errorf("%q: got %v, want %v or %v", user, err, errOptions, errPoolOrder)
			}

			return
		}
		if want.Token != token {
			t.Errorf("got token %q, want %q", want.Token, token)
		}
		if _, err := basicLogin(user, token+"\x00"); !errors.Is(err, slots.ErrLogin) {
			t.Errorf("a token with a control character: got %v, want %v", err, slots.ErrLogin)
		}
		if strings.Contains(user, "%") && !strings.Contains(user, "=") {
			return // already escaped
		}
		first, rest, _ := strings.Cut(user, ",")
		for _, variant := range [][2]string{{rest + "," + first, token}, {strings.ReplaceAll(url.QueryEscape(user), "+", "%20"), url.QueryEscape(token)}} {
			got, err := basicLogin(variant[0], variant[1])
			if diff := cmp.Diff(want, got); err != nil || diff != "" {
				t.Errorf("%q differs from %q: %v (-want +got):\n%s", variant[0], user, err, diff)
			}
		}
	})
}

// FuzzLoginSelects checks that name=value selects a proxy with that attribute, and name!=value excludes it.
func FuzzLoginSelects(f *testing.F) {
	for _, seed := range [][2]string{{"region", "eu"}, {"pool", "a"}, {"pool", "a|b"}, {"city", "São Paulo"}, {"tag", "a=b"}, {"tag", "|"}} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, name, value string) {
		option := name + "=" + value
		if name == "session" || name == "intercept" || strings.ContainsAny(name, "=!") || strings.Contains(option, ",") || strings.TrimSpace(option) != option {
			return
		}
		if name == "pool" && strings.Contains(value, ">") { // an ordered list, which has no negation
			return
		}
		selecting, err := parseLogin(option, "token")
		excluding, excludeErr := parseLogin(name+"!="+value, "token")
		if (err == nil) != (excludeErr == nil) {
			t.Fatalf("%q: = returns %v, but != returns %v", option, err, excludeErr)
		}
		if err != nil {
			return
		}
		matches := func(l *login, attrs map[string]string) bool {
			return attributes.Matches("", l.selection.Selector(), attrs, nil)
		}
		with := map[string]string{name: value}
		got := []bool{matches(selecting, with), matches(selecting, nil), matches(excluding, with), matches(excluding, nil)}
		if diff := cmp.Diff([]bool{true, false, false, true}, got); diff != "" {
			t.Errorf("%q: matches of = and != with and without the attribute (-want +got):\n%s", option, diff)
		}
	})
}

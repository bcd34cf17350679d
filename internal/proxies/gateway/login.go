package gateway

import (
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/gateway/slots"
)

const maxLoginBytes = 4096

var (
	// errOptions does not include the user name in its message, because the client may have put its token there by
	// mistake.
	errOptions = &slots.Refusal{
		Status: http.StatusBadRequest, Code: "invalid_options",
		Message: `the user name must be "any" or options such as region=eu,country=de|fr,kind!=mobile,session=cart-1,intercept`,
	}
	errPoolOrder = &slots.Refusal{
		Status: http.StatusBadRequest, Code: "invalid_options", Message: "an ordered list of pools must be the only pool option, such as pool=own>vendor",
	}
	// escapedBase64 matches the percent-encoded forms of "=", "/" and "+", which occur in base64 tokens.
	escapedBase64 = regexp.MustCompile(`(?i)%(3D|2F|2B)`)
	// valueEscaper encodes only what has a meaning in a user name, because a gateway of 0.13.0 decodes no value.
	valueEscaper = strings.NewReplacer("%", "%25", ",", "%2C", ":", "%3A", "|", "%7C")
)

// login is a client's token with the options in its user name.
type login struct {
	// fromNetwork is true for a login of the clients file.
	fromNetwork bool

	token, session string
	intercept      bool
	plain          bool
	selection      *slots.Selection
	// timeout is the client's own, or 0 if it has not stated one.
	timeout time.Duration
}

// SelectorOption returns the option of a user name that selects the proxies whose attribute has this value. It returns an
// error if no option can express that.
func SelectorOption(name, value string) (string, error) {
	switch {
	case name == "" || strings.ContainsAny(name, ",:=! "):
		return "", errors.New("the name cannot be empty, or contain a space, comma, colon, equals sign or exclamation mark")
	case value == "" || strings.HasSuffix(value, " ") || strings.ContainsFunc(name+value, unicode.IsControl):
		return "", errors.New("the value cannot be empty, end with a space, or contain a control character")
	case name == "session", name == "intercept" && value == "true":
		return "", errors.New("the gateway reads that as an option, not as an attribute; use --" + name)
	}

	return name + "=" + valueEscaper.Replace(value), nil
}

// authenticate sets p.login from the request's Proxy-Authorization header or the client's address. It does not
// verify the token; the slot broker does that when the token is first used.
func (p *peer) authenticate() (err error) {
	header := p.request.Get("Proxy-Authorization")
	if p.login != nil && header == p.authorization {
		return nil
	}

	// As a substring, the header would retain the request's whole head.
	p.authorization = strings.Clone(header)
	p.login = nil

	scheme, encoded, _ := strings.Cut(header, " ")
	decoded, err := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded))
	if header != "" && (err != nil || !strings.EqualFold(scheme, "Basic") || len(header) > maxLoginBytes) {
		return slots.ErrLogin
	}
	user, token, _ := strings.Cut(string(decoded), ":")
	p.login, err = p.loginOf(user, token)
	return err
}

// loginOf parses a client's user name and token. Without a token, it falls back to the login configured for the
// client's network.
func (p *peer) loginOf(user, token string) (*login, error) {
	if token == "" {
		if l := p.networkLogin(); l != nil {
			return l, nil
		}
	}
	// Node.js sends the user name and password of a proxy URL still percent-encoded, so decode them here.
	if decoded, err := url.PathUnescape(user); err == nil && !strings.Contains(user, "=") {
		user = decoded
	}
	if strings.Contains(token, "%") {
		token = escapedBase64.ReplaceAllStringFunc(token, func(escape string) string {
			decoded, _ := url.PathUnescape(escape)
			return decoded
		})
	}
	return parseLogin(user, token)
}

// parseLogin parses the comma-separated options in a user name. Options other than session, intercept, plain and timeout select
// proxies by attribute.
func parseLogin(user, token string) (*login, error) {
	l := &login{token: strings.TrimSpace(token)}
	if l.token == "" || strings.ContainsFunc(l.token, unicode.IsControl) {
		return nil, slots.ErrLogin
	}

	var terms attributes.Terms
	for option := range strings.SplitSeq(user, ",") {
		if !l.addOption(&terms, strings.TrimSpace(option)) {
			return nil, errOptions
		}
	}
	if pools := terms.AnyOf["pool"]; slices.ContainsFunc(pools, func(pool string) bool { return strings.Contains(pool, ">") }) {
		terms.Pools = strings.Split(pools[0], ">")
		if len(pools) > 1 || slices.Contains(terms.Pools, "") {
			return nil, errPoolOrder
		}
		delete(terms.AnyOf, "pool")
	}
	// Send a single pool name to the API as an exact match. While a pool has no proxies, the API counts a request as
	// demand for that pool only if the match is exact. Metrics and autoscaling rely on that count.
	if pools := terms.AnyOf["pool"]; len(pools) == 1 {
		terms.Exact = map[string]string{"pool": pools[0]}
		delete(terms.AnyOf, "pool")
	}
	l.selection = slots.NewSelection(terms)
	return l, nil
}

// addOption applies one option from the user name to l or terms, and reports whether the option is valid.
func (l *login) addOption(terms *attributes.Terms, option string) bool {
	name, value, _ := strings.Cut(option, "=")
	name, excluded := strings.CutSuffix(name, "!")

	// This option has no "=", because timeout=10s selects an attribute.
	duration, isTimeout := strings.CutPrefix(option, "timeout-")
	timeout, _ := time.ParseDuration(duration)

	switch {
	case option == "" || option == "any":
	case option == "intercept", option == "intercept=true":
		l.intercept = true
	case option == "plain":
		l.plain = true
	case isTimeout && timeout > 0:
		l.timeout = timeout
	case name == "" || value == "" || strings.ContainsFunc(option, unicode.IsControl):
		return false
	case name == "session":
		valid := l.session == "" && !excluded
		l.session = value
		return valid
	case excluded:
		terms.NoneOf = withValues(terms.NoneOf, name, value)
	default:
		terms.AnyOf = withValues(terms.AnyOf, name, value)
	}
	return true
}

// withValues adds the |-separated alternatives in value to lists[name]. It also adds value as a whole, because
// an attribute's value may itself contain "|", and its percent-decoded form, which SelectorOption relies on.
func withValues(lists map[string][]string, name, value string) map[string][]string {
	if lists == nil {
		lists = map[string][]string{}
	}
	values := append(slices.AppendSeq(lists[name], strings.FieldsFuncSeq(value, func(r rune) bool { return r == '|' })), value)

	// Control characters separate the parts of a selector.
	if decoded, err := url.PathUnescape(value); err == nil && !strings.ContainsFunc(decoded, unicode.IsControl) {
		values = append(values, decoded)
	}

	slices.Sort(values)
	lists[name] = slices.Compact(values)
	return lists
}

package secrets

import (
	"context"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// Credentials are the user name and password that a proxy requires.
type Credentials struct {
	Username string
	Password string
	// Version is the resourceVersion of the source Secret. It is left out of the JSON so that it does not affect an
	// instance's spec hash. Otherwise any write to the Secret would replace the instance.
	Version string `json:"-"`
}

const (
	// maxPasswordBytes is the limit of bcrypt, which hashes the passwords of Managed proxies.
	maxPasswordBytes = 72
	// maxSOCKSBytes is the limit of RFC 1929.
	maxSOCKSBytes = 255
)

// ForProxy returns the credentials in the Secret that p references, or nil if it references
// none. A missing Secret or unusable credentials yield an error that wraps ErrCredentials.
func ForProxy(ctx context.Context, r client.Reader, p *crawl.Proxy) (*Credentials, error) {
	if p.Spec.AuthSecretRef == nil {
		return nil, nil
	}
	s, err := read(ctx, r, p.Namespace, p.Spec.AuthSecretRef.Name, ErrCredentials)
	if err != nil {
		return nil, err
	}
	user, err := valueOf(s, crawl.SecretKeyUsername, ErrCredentials)
	if err != nil {
		return nil, err
	}
	password, err := valueOf(s, crawl.SecretKeyPassword, ErrCredentials)
	// Accept an empty password for an External proxy, because vendors often issue an API key as the user name,
	// with no password. The Secret must still have the password key.
	if _, present := s.Data[crawl.SecretKeyPassword]; err != nil && (!present || p.Spec.Mode != crawl.ModeExternal) {
		return nil, err
	}
	c := &Credentials{Username: string(user), Password: string(password), Version: s.ResourceVersion}
	if problem := c.problem(p); problem != "" {
		return nil, fmt.Errorf("%w: Secret %s/%s: %s", ErrCredentials, s.Namespace, s.Name, problem)
	}
	return c, nil
}

// problem returns the reason why p cannot use c, or "" if it can. The message never contains the credentials.
func (c *Credentials) problem(p *crawl.Proxy) string {
	socks := p.Scheme() == crawl.SchemeSOCKS5
	switch {
	case !socks && strings.Contains(c.Username, ":"):
		return "the user name contains a colon, which basic authentication does not allow"
	case socks && max(len(c.Username), len(c.Password)) > maxSOCKSBytes:
		return fmt.Sprintf("SOCKS5 limits the user name and password to %d bytes each", maxSOCKSBytes)
	case p.Spec.Mode != crawl.ModeExternal && len(c.Password) > maxPasswordBytes:
		return fmt.Sprintf("the password of a Managed proxy must not exceed %d bytes", maxPasswordBytes)
	case !utf8.ValidString(c.Username + c.Password):
		return "the user name or password is not valid UTF-8"
	case strings.ContainsFunc(c.Username+c.Password, unicode.IsControl):
		return "the user name or password contains a control character; check for a trailing line break"
	}
	return ""
}

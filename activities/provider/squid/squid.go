// Package squid renders the Squid configuration for proxy pods and the default
// user data for proxy VMs.
package squid

import (
	"crypto/rand"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"text/template"

	"golang.org/x/crypto/bcrypt"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/proxies/secrets"
)

const vmUsersFile = "/etc/squid/users"

//go:embed *.tmpl
var files embed.FS

var templates = template.Must(template.New("").Funcs(template.FuncMap{"acl": aclValue}).ParseFS(files, "*.tmpl"))

// Config is the input of squid.conf.
type Config struct {
	Access
	Name string
	Port int32
	// UsersFile is the path of the password file. If it is empty, the proxy requires no login.
	UsersFile string
	// Container makes Squid log to standard output and standard error, and write no files.
	Container bool
}

// Render returns squid.conf, which contains no secrets.
func (c Config) Render() (string, error) {
	c.DenyDestinations = c.denied()
	return render("squid.conf.tmpl", c)
}

// Users returns the password file for basic_ncsa_auth, with a bcrypt hash and a random salt.
func Users(c *secrets.Credentials) (string, error) { return users(c, rand.Text()) }

// users derives the salt from seed, which must be unique to the instance.
func users(c *secrets.Credentials, seed string) (string, error) {
	if strings.HasPrefix(c.Username, "#") {
		return "", fmt.Errorf("a Squid user name cannot start with #: %w", provider.ErrPermanent)
	}
	salt := sha256.Sum256([]byte(seed + ":" + c.Username))
	hash, err := bcryptWithSalt(c.Password, [16]byte(salt[:]))
	if errors.Is(err, bcrypt.ErrPasswordTooLong) {
		return "", fmt.Errorf("hash the proxy password: %w: %w", err, provider.ErrPermanent)
	}
	if err != nil {
		return "", fmt.Errorf("hash the proxy password: %w", err)
	}
	return c.Username + ":" + hash + "\n", nil
}

// UserData returns req.UserData unchanged if it is set, and otherwise a script that installs Squid. The same request
// always yields the same bytes, because a cloud may compare a retried request with the first one.
//
// `public` means that the VM may get a public address. UserData then returns provider.ErrPermanent if the script
// would create an open proxy. A proxy is open if it has no login, and access.AllowedClients is empty or includes a
// /0.
func UserData(req provider.Request, access Access, public bool) ([]byte, error) {
	if req.UserData != nil {
		return req.UserData, nil
	}
	if public && req.Credentials == nil && access.admitsAnyone() {
		return nil, fmt.Errorf("refusing to create an open proxy on a public address; give the provider allowed clients other than a /0 (`fairlead provider set NAME --allowed-clients`, or the chart's providers), or the proxy a login: %w", provider.ErrPermanent)
	}
	var data struct{ Conf, Users, UsersFile string }
	var err error
	if req.Credentials != nil {
		data.UsersFile = vmUsersFile
		if data.Users, err = users(req.Credentials, req.Name); err != nil {
			return nil, err
		}
	}
	config := Config{Access: access, Name: req.Name, Port: req.Spec.ListenPort(), UsersFile: data.UsersFile}
	if data.Conf, err = config.Render(); err != nil {
		return nil, err
	}
	script, err := render("install.sh.tmpl", data)
	return []byte(script), err
}

func validateCIDRs(setting string, cidrs []string) error {
	for _, cidr := range cidrs {
		if _, err := netip.ParsePrefix(cidr); err != nil {
			return fmt.Errorf("%s: %q is not a CIDR such as 203.0.113.0/24", setting, cidr)
		}
	}
	return nil
}

func render(name string, data any) (string, error) {
	var text strings.Builder
	if err := templates.ExecuteTemplate(&text, name, data); err != nil {
		return "", fmt.Errorf("render the Squid configuration: %w", err)
	}
	return text.String(), nil
}

// aclValue formats a CIDR for a Squid ACL. Squid would apply a /0 to both IPv4 and IPv6, so a /0 is written as two
// narrower ranges of its own address family. Squid's ipv4 keyword cannot be used instead: in Squid 5 it matches no
// client.
func aclValue(cidr string) (string, error) {
	prefix, err := netip.ParsePrefix(cidr)
	switch {
	case err != nil:
		return "", err
	case prefix.Bits() > 0:
		return prefix.Masked().String(), nil
	case prefix.Addr().Is4():
		return "0.0.0.0/1 128.0.0.0/1", nil
	}
	return "2000::/3 fc00::/7", nil
}

package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/pkg/fileutil"
)

// Networks maps source addresses to logins, for clients that cannot send a proxy password.
type Networks []network

type network struct {
	prefix netip.Prefix
	login  *login
}

type networkEntry struct {
	// CIDR is the source network. A client without a password gets the login of the smallest network that contains its
	// address.
	CIDR string `json:"cidr"`
	// Token is the API token of that login.
	Token string `json:"token"`
	// TokenFile names a file with the token instead, relative to the clients file.
	TokenFile string `json:"tokenFile"`
	// Options is the proxy user name of that login, such as `pool=eu,intercept`.
	Options string `json:"options"`
}

// LoadNetworks reads the file that --gateway-clients names. A relative tokenFile is resolved against that file's
// directory.
func LoadNetworks(path string) (Networks, error) {
	data, err := os.ReadFile(filepath.Clean(path))
	if err != nil {
		return nil, err
	}

	if err := fileutil.ConfigYAML.Check(data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	var file struct {
		Clients []networkEntry `json:"clients"`
	}
	if err := yaml.UnmarshalStrict(data, &file); err != nil {
		return nil, fmt.Errorf("%s must be YAML of the form clients: [{cidr, token or tokenFile, options}]: %w", path, fileutil.ExplainYAMLError(data, err))
	}

	if err := fileutil.RequireSingleDocument(data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var networks Networks
	for i, entry := range file.Clients {
		n, err := entry.network(filepath.Dir(path))
		if err == nil && slices.ContainsFunc(networks, func(other network) bool { return other.prefix == n.prefix }) {
			err = fmt.Errorf("%s is listed twice", n.prefix)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: clients[%d]: %w", path, i, err)
		}
		networks = append(networks, n)
	}
	slices.SortFunc(networks, func(a, b network) int { return cmp.Compare(b.prefix.Bits(), a.prefix.Bits()) })
	return networks, nil
}

func (e networkEntry) network(dir string) (network, error) {
	prefix, err := netip.ParsePrefix(strings.TrimSpace(e.CIDR))
	switch {
	case err != nil:
		return network{}, fmt.Errorf("cidr %q is not a network such as 10.1.0.0/16 or 10.1.2.3/32", e.CIDR)
	case prefix.Bits() == 0:
		return network{}, fmt.Errorf("cidr %s would make the gateway an open proxy", prefix)
	case (e.Token == "") == (e.TokenFile == ""):
		return network{}, errors.New("set either token or tokenFile")
	case e.TokenFile != "":
		if !filepath.IsAbs(e.TokenFile) {
			e.TokenFile = filepath.Join(dir, e.TokenFile)
		}
		token, err := os.ReadFile(e.TokenFile)
		if err != nil {
			return network{}, err
		}
		e.Token = fileutil.Token(token)
	}
	l, err := parseLogin(e.Options, e.Token)
	if errors.Is(err, errOptions) {
		return network{}, fmt.Errorf("options: %w", err)
	} else if err != nil {
		return network{}, errors.New("the token is empty or has several lines")
	}

	l.fromNetwork = true

	return network{prefix.Masked(), l}, nil
}

// networkLogin returns the current login of the client's network, or nil.
func (p *peer) networkLogin() *login {
	if p.options.CurrentNetworks != nil {
		return p.options.CurrentNetworks().find(p.tcp.RemoteAddr())
	}

	return p.options.Networks.find(p.tcp.RemoteAddr())
}

// refreshNetworkLogin applies a changed clients file to an open connection. It returns false if the client's network
// has been removed.
func (p *peer) refreshNetworkLogin() bool {
	if p.login == nil || !p.login.fromNetwork {
		return true
	}

	current := p.networkLogin()
	p.login = cmp.Or(current, p.login)

	return current != nil
}

// find returns the login of the smallest network that contains a TCP address, or nil.
func (n Networks) find(address net.Addr) *login {
	if tcp, ok := address.(*net.TCPAddr); ok {
		for _, candidate := range n {
			if candidate.prefix.Contains(tcp.AddrPort().Addr().Unmap().WithZone("")) {
				return candidate.login
			}
		}
	}
	return nil
}

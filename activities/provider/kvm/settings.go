package kvm

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/activities/provider/squid"
)

var (
	sha256Pattern  = regexp.MustCompile(`^[0-9a-f]{64}$`)
	addressPattern = regexp.MustCompile(`^([\w.-]+|\[[0-9a-fA-F:.]+\]):\d{1,5}$`)
)

// settings is the "kvm" block of the providers file; see docs/proxies/kvm.md.
type settings struct {
	// Hosts has at least one libvirt host.
	Hosts []hostSettings `json:"hosts"`
	// Images has at least one guest image. The first is the default.
	Images []image `json:"images"`
	// AllowedClients has the CIDRs that clients must connect from, in addition to any login. Include the gateway and
	// the workers.
	AllowedClients []string `json:"allowedClients"`
	// DenyDestinations has the CIDRs that clients cannot reach, in addition to private, loopback, link-local and
	// metadata addresses.
	DenyDestinations []string `json:"denyDestinations"`
	// AllowDestinations has the private addresses and CIDRs that clients may reach, unless `denyDestinations` has them.
	// It never opens a loopback, link-local or metadata address.
	AllowDestinations []string `json:"allowDestinations"`
}

type hostSettings struct {
	// Name is required, and unique.
	Name string `json:"name"`
	// Address is the required host or host:port of the SSH server. It identifies the host, so move or delete its
	// proxies before you change it.
	Address string `json:"address"`
	// User is the required SSH user.
	User string `json:"user"`
	// KeyFile is the required private key, without a passphrase. It is read again when it changes.
	KeyFile string `json:"keyFile"`
	// KnownHostsFile is the required file with the host's key. It is read again when it changes.
	KnownHostsFile string `json:"knownHostsFile"`
	// Socket is the libvirt socket on the host. The default is /var/run/libvirt/libvirt-sock.
	Socket string `json:"socket"`
	// Pool is a directory storage pool. The default is `default`.
	Pool string `json:"pool"`
	// Network is a libvirt network. The default is `default`.
	Network string `json:"network"`
	// Virtualization is `kvm` by default. `qemu` selects software emulation.
	Virtualization string `json:"virtualization"`
	// Capacity is the maximum number of proxy domains, by default unlimited. Concurrent creates by several workers can
	// exceed it.
	Capacity int `json:"capacity"`
}

type image struct {
	// Name is required, and unique.
	Name string `json:"name"`
	// URL is the HTTP or HTTPS address of a qcow2 image with cloud-init's NoCloud data source.
	URL string `json:"url"`
	// File is the path of that image on the worker. Set exactly one of `url` and `file`.
	File string `json:"file"`
	// SHA256 is the image's required checksum, as sha256sum prints it.
	SHA256 string `json:"sha256"`
}

// complete applies the defaults and validates the result.
func (s *settings) complete() error {
	if len(s.Hosts) == 0 || len(s.Images) == 0 {
		return errors.New("hosts and kvm.images each need at least one entry")
	}
	for i := range s.Hosts {
		h := &s.Hosts[i]
		if err := h.complete(); err != nil {
			return fmt.Errorf("hosts[%d]: %w", i, err)
		}
		if slices.ContainsFunc(s.Hosts[:i], func(o hostSettings) bool { return o.Name == h.Name || o.Address == h.Address }) {
			return fmt.Errorf("hosts[%d]: duplicate name or address", i)
		}
	}
	for i := range s.Images {
		img := &s.Images[i]
		if err := img.complete(); err != nil {
			return fmt.Errorf("images[%d]: %w", i, err)
		}
		if slices.ContainsFunc(s.Images[:i], func(o image) bool { return o.Name == img.Name }) {
			return fmt.Errorf("images[%d]: duplicate name %q", i, img.Name)
		}
	}
	return s.access().Validate()
}

func (s *settings) access() squid.Access {
	return squid.Access{AllowedClients: s.AllowedClients, DenyDestinations: s.DenyDestinations, AllowDestinations: s.AllowDestinations}
}

func (h *hostSettings) complete() error {
	for _, field := range []struct{ name, value string }{
		{"name", h.Name}, {"address", h.Address}, {"user", h.User}, {"keyFile", h.KeyFile}, {"knownHostsFile", h.KnownHostsFile},
	} {
		if field.value == "" {
			return fmt.Errorf("%s is required", field.name)
		}
	}
	if _, _, err := net.SplitHostPort(h.Address); err != nil {
		h.Address = net.JoinHostPort(strings.Trim(h.Address, "[]"), "22")
	}
	h.Socket = cmp.Or(h.Socket, "/var/run/libvirt/libvirt-sock")
	h.Pool = cmp.Or(h.Pool, "default")
	h.Network = cmp.Or(h.Network, "default")
	h.Virtualization = cmp.Or(h.Virtualization, "kvm")
	switch {
	case !addressPattern.MatchString(h.Address):
		return errors.New("address must be host or host:port")
	case h.Virtualization != "kvm" && h.Virtualization != "qemu":
		return fmt.Errorf("virtualization must be kvm or qemu, not %q", h.Virtualization)
	case h.Capacity < 0:
		return errors.New("capacity must not be negative")
	}
	return nil
}

func (img *image) complete() error {
	img.SHA256 = strings.ToLower(img.SHA256)
	u, err := url.Parse(img.URL)
	switch {
	case img.Name == "":
		return errors.New("name is required")
	case (img.URL == "") == (img.File == ""):
		return errors.New("set exactly one of url and file")
	case img.URL != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https"):
		return errors.New("url must be an http or https URL")
	case !sha256Pattern.MatchString(img.SHA256):
		return errors.New("sha256 must be 64 hexadecimal digits")
	}
	return nil
}

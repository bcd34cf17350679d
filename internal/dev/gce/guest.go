package gce

import (
	"cmp"
	"crypto/rand"
	"io"
	"log"
	"net"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/elazarl/goproxy"
	"golang.org/x/crypto/bcrypt"
)

var (
	publicImages = regexp.MustCompile(`projects/(ubuntu-os-cloud|debian-cloud|cos-cloud)/global/images/(family/)?(ubuntu|debian|cos)-`)

	// An emulated VM does not execute its user data. Its proxy takes the port from the first Squid http_port line
	// in that data, and the login from the first line with a bcrypt password hash.
	portLine = regexp.MustCompile(`(?m)^\s*http_port (\d+)$`)
	userLine = regexp.MustCompile(`(?m)^\s*([^:\n]+):(\$2[aby]\$\S+)$`)
)

// boot assigns the VM's addresses and starts its proxy.
func (e *Emulator) boot(vm *instance) *errorDetail {
	if image := vm.Disks[0].InitializeParams.SourceImage; !publicImages.MatchString(image) {
		return notFoundDetail(image)
	}
	nic := &vm.NetworkInterfaces[0]
	nic.NetworkIP = loopbackAddress()
	ip := nic.NetworkIP
	if len(nic.AccessConfigs) > 0 {
		external := &nic.AccessConfigs[0]
		if vm.static = e.reserved(external.NatIP, path.Base(vm.Zone)); external.NatIP != "" && vm.static == nil {
			return &errorDetail{Code: "INVALID_USAGE", Message: "The external IP address is in use or is not reserved in this region."}
		}
		external.NatIP = cmp.Or(external.NatIP, loopbackAddress())
		ip = external.NatIP
	}
	if err := e.startGuest(vm, ip, nic.NetworkIP); err != nil {
		return &errorDetail{Code: "INTERNAL_ERROR", Message: err.Error()}
	}
	if vm.static != nil {
		vm.static.Status, vm.static.Users = "IN_USE", []string{vm.SelfLink}
	}
	vm.Status = "RUNNING"
	return nil
}

// startGuest serves the VM's proxy on the IP addresses `exit` and `internal`, which may be equal. The proxy's
// outgoing connections come from `exit`.
func (e *Emulator) startGuest(vm *instance, exit, internal string) error {
	userData, port := cmp.Or(vm.metadata()["user-data"], vm.metadata()["startup-script"]), "3128"
	if match := portLine.FindStringSubmatch(userData); match != nil {
		port = match[1]
	}
	vm.guest = &http.Server{Handler: requireLogin(userData, forwardProxy(exit)), ReadHeaderTimeout: time.Minute}
	for _, ip := range slices.Compact([]string{exit, internal}) {
		listener, err := net.Listen("tcp", net.JoinHostPort(ip, port))
		if err != nil {
			vm.powerOff()
			return err
		}
		e.workers.Go(func() { _ = vm.guest.Serve(listener) }) // Returns on powerOff.
	}
	return nil
}

func (vm *instance) powerOff() {
	if vm.guest != nil {
		_ = vm.guest.Close()
	}
}

// reserved returns the static address with the given IP, if it is unused and in the zone's region. Otherwise it
// returns nil.
func (e *Emulator) reserved(ip, zone string) *address {
	for _, a := range e.addresses {
		if a.Address == ip && a.Status == "RESERVED" && strings.HasPrefix(zone, path.Base(a.Region)+"-") {
			return a
		}
	}
	return nil
}

// loopbackAddress returns a random address in 127.128.0.0/9. Emulators in different processes share that range, so
// addresses assigned in sequence would collide.
func loopbackAddress() string {
	var b [3]byte
	_, _ = rand.Read(b[:]) // Never fails.
	return net.IPv4(127, b[0]|128, b[1], b[2]%254+1).String()
}

// forwardProxy returns a proxy whose outgoing connections use ip as their source address. That is a loopback
// address, so the proxy can reach only targets on this machine.
func forwardProxy(ip string) http.Handler {
	dialer := &net.Dialer{Timeout: 15 * time.Second, LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}
	proxy := goproxy.NewProxyHttpServer()
	proxy.Tr = &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	proxy.ConnectDial = dialer.Dial
	proxy.Logger = log.New(io.Discard, "", 0)
	return proxy
}

func requireLogin(userData string, next http.Handler) http.Handler {
	login := userLine.FindStringSubmatch(userData)
	if login == nil {
		return next
	}
	var verified atomic.Value // Caches the last valid header, because bcrypt is too slow to run per request.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if header := r.Header.Get("Proxy-Authorization"); verified.Load() != header {
			user, password, _ := (&http.Request{Header: http.Header{"Authorization": {header}}}).BasicAuth()
			if user != login[1] || bcrypt.CompareHashAndPassword([]byte(login[2]), []byte(password)) != nil {
				w.Header().Set("Proxy-Authenticate", `Basic realm="proxy"`)
				w.WriteHeader(http.StatusProxyAuthRequired)
				return
			}
			verified.Store(header)
		}
		next.ServeHTTP(w, r)
	})
}

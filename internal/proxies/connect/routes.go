package connect

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http/httpproxy"

	"example.com/fairlead/internal/proxies/connect/capture"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/recent"
)

const (
	lookupTimeout = 2 * time.Second
	maxRemembered = 1 << 12
	portDNS       = 53
	// Hosted databases and queues get ports in this range, where websites are rare.
	firstHostedPort = 10000
	lastHostedPort  = 32767
)

var (
	// metadataHosts give a cloud's instances their credentials: on most clouds, ECS, EKS, Alibaba Cloud and Azure.
	metadataHosts = []string{
		"169.254.169.254", "fd00:ec2::254", "metadata.google.internal", "metadata", "169.254.170.2", "169.254.170.23", "fd00:ec2::23",
		"100.100.100.200", "168.63.129.16",
	}

	// webPorts carry a website, unless the client's first bytes show otherwise.
	webPorts = []uint16{80, 81, 443, 3000, 4443, 8000, 8008, 8080, 8081, 8443, 8888, 9443}

	// servicePorts belong to mail, directories, databases and queues. Their connections are not inspected.
	servicePorts = []uint16{
		21, 22, 25, 110, 143, 389, 465, 587, 636, 853, 993, 995, 1433, 1521, 1883, 2484, 3306, 4222, 5432, 5671, 5672, 5984, 6379, 6380, 6432,
		6514, 7233, 7687, 8086, 8123, 8883, 9042, 9092, 9093, 9094, 9096, 9098, 9142, 9200, 9243, 9440, 11211, 26257, 27017,
	}

	// proxyPorts are those of SOCKS, Squid and Privoxy.
	proxyPorts = []uint16{1080, 3128, 8118}

	// serviceName matches the hosts of hosted databases and queues, and privateName those that companies resolve internally.
	serviceName = regexp.MustCompile(`redis|valkey|cache|mongo|db\b|\bdb|database|sql|kafka|amqp|rabbit|mq|queue|nats|cassandra|aiven|upstash|rlwy`)
	privateName = regexp.MustCompile(`\b(corp|internal|intra|intranet|lan|local|home|priv|private|vpc|svc)\b`)

	// hostsFile resolves names without a query.
	hostsFile = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }}

	// quicPorts are those of HTTP/3. Programs also connect UDP sockets to port 80, only to learn their own address.
	quicPorts = []uint16{443, 8443}

	// stunCookie marks the packets of WebRTC, with which a page learns its visitor's address (RFC 8489).
	stunCookie = []byte{0x21, 0x12, 0xa4, 0x42}
)

// helloRoute is where a captured TLS connection goes.
type helloRoute int

const (
	asService helloRoute = iota
	asWebsite
	// asTunnel goes through the gateway without interception, which carries any protocol.
	asTunnel
)

// routes decides which connections bypass the gateway. It implements capture.Policy, and is safe for concurrent use.
type routes struct {
	gateway  *remote
	listener netip.AddrPort
	log      *notices
	// proxyPrivate is the flag --proxy-private.
	proxyPrivate bool
	// noProxy returns nil for a URL that NO_PROXY lists.
	noProxy func(*url.URL) (*url.URL, error)

	mu sync.Mutex
	// services holds, for addresses on other than webPorts, whether they have turned out not to be websites.
	services recent.Map[netip.AddrPort, bool]
	// public holds until when a name is taken to have no private address.
	public recent.Map[string, time.Time]
}

// routeOfHello judges a ClientHello by its server name and protocols. Many HTTP clients name no protocol, and neither
// do those of databases. In doubt, the connection uses the gateway.
func routeOfHello(name string, protocols []string, port uint16) helloRoute {
	hosted := port >= firstHostedPort && port <= lastHostedPort

	switch {
	case slices.Contains(protocols, "http/1.1"), slices.Contains(protocols, "http/1.0"):
		return asWebsite
	case slices.Contains(protocols, "h2"): // an intercepted tunnel speaks only HTTP/1
		return asTunnel
	case len(protocols) > 0:
		return asService
	case slices.Contains(webPorts, port):
		return asWebsite
	case serviceName.MatchString(name), name == "" && hosted:
		return asService
	}

	return asTunnel
}

// exempt sets the hosts of NO_PROXY. Call it before the command starts.
func (r *routes) exempt(hosts []string) {
	// To most clients, .example.com also means example.com.
	list := strings.NewReplacer(",*.", ",", ",.", ",").Replace("," + strings.Join(hosts, ","))

	r.noProxy = (&httpproxy.Config{HTTPProxy: "proxy", NoProxy: list}).ProxyFunc()
}

// Decide implements capture.Policy.
func (r *routes) Decide(call capture.Call) capture.Action {
	ip := call.To.Addr()
	port := call.To.Port()
	private := hostname.IsPrivate(ip)

	switch {
	case call.To == r.listener && !call.UDP:
		return capture.Redirect // only to learn which program this is
	case private && !call.UDP && slices.Contains(proxyPorts, port) && !r.isExempt(call.To.String()):
		r.nameDirect(call.To.String(), "it is private. If it is a proxy in the crawler's settings, sites see its address")
	case private && (!r.proxyPrivate || call.UDP || !ip.IsGlobalUnicast()), port == portDNS, slices.Contains(metadataHosts, ip.String()):
		return capture.Allow
	case call.UDP:
		return r.decideDatagram(call)
	case r.isExempt(call.To.String()):
		r.nameDirect(call.To.String(), "NO_PROXY lists it")
	case slices.Contains(servicePorts, port) || r.isService(call.To):
		r.nameDirect(call.To.String(), "it is not a website")
	default:
		return capture.Redirect
	}

	return capture.Allow
}

func (r *routes) decideDatagram(call capture.Call) capture.Action {
	revealing := slices.Contains(quicPorts, call.To.Port()) || bytes.HasSuffix(call.Payload, stunCookie)
	if revealing && !r.isExempt(call.To.String()) {
		return capture.Refuse
	}

	// A resolver connects a socket to each address of a name, and sends nothing.
	if call.Sends {
		r.nameDirect(call.To.String(), "it gets UDP")
	}

	return capture.Allow
}

// Failed implements capture.Policy.
func (r *routes) Failed(call capture.Call, err error) {
	subject := call.To.String()
	if !call.To.IsValid() {
		subject = "an unknown address"
	}

	r.log.once(kindRefused, subject, fmt.Sprintf("refused the connection of %s to %s, which would have bypassed the gateway: %v", nameOf(call.PID), subject, err))
}

// isExempt reports whether NO_PROXY lists a host and port.
func (r *routes) isExempt(authority string) bool {
	proxy, _ := r.noProxy(&url.URL{Scheme: "http", Host: authority}) // only an invalid name fails

	// A site must not get a direct connection by calling itself localhost.
	host, _, _ := net.SplitHostPort(authority)

	return proxy == nil && !hostname.IsLoopback(host) || authority == r.gateway.url.Host
}

func (r *routes) isService(to netip.AddrPort) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	known, _ := r.services.Get(to)

	return known
}

// isWebsite reports whether an address has a website's port, or has been sent a website's request.
func (r *routes) isWebsite(to netip.AddrPort) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	service, known := r.services.Get(to)

	return known && !service || slices.Contains(webPorts, to.Port())
}

func (r *routes) foundWebsite(to netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.services.Set(to, false)
}

// foundService names a public address that is not a website. Its later connections are not inspected.
func (r *routes) foundService(to netip.AddrPort, name string) {
	r.log.once(kindDirect, to.String(), strings.TrimSpace(name+" "+to.String())+" is reached directly, because it is not a website")

	r.mu.Lock()
	defer r.mu.Unlock()

	r.services.Set(to, !slices.Contains(webPorts, to.Port()))
}

func (r *routes) nameDirect(subject, reason string) {
	r.log.once(kindDirect, subject, subject+" is reached directly, because "+reason)
}

// isOwn reports whether a request that a client has sent to the proxy is for the user's own network. suspect is true if
// the request is unlike a crawl's. Only then is a public name resolved, because that tells the resolver about the site.
func (r *routes) isOwn(ctx context.Context, host string, suspect bool) bool {
	address, err := netip.ParseAddr(host)

	switch {
	case slices.Contains(metadataHosts, host):
		return true
	case r.proxyPrivate || r.gateway.reachesPrivate:
		return false
	case err == nil:
		return r.isOwnAddress(address)
	}

	if suspect || hostname.LooksPrivate(host) || privateName.MatchString(host) {
		return r.resolvesToOwn(ctx, net.DefaultResolver, host, host)
	}

	return r.resolvesToOwn(ctx, hostsFile, host, "file "+host)
}

func (r *routes) isOwnAddress(address netip.Addr) bool {
	// NO_PROXY has loopback where that is right, so a client that sends it anyway probably means it.
	if address.IsLoopback() {
		return r.gateway.asked && !r.gateway.reachesLoopback
	}

	return hostname.IsPrivate(address)
}

// resolvesToOwn caches a negative answer under key.
func (r *routes) resolvesToOwn(ctx context.Context, resolver *net.Resolver, name, key string) bool {
	r.mu.Lock()
	until, _ := r.public.Get(key)
	r.mu.Unlock()

	if time.Now().Before(until) {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	// A name that only the proxies can resolve is theirs.
	addresses, _ := resolver.LookupNetIP(ctx, "ip", name)
	own := len(addresses) > 0 && !slices.ContainsFunc(addresses, func(a netip.Addr) bool { return !r.isOwnAddress(a.Unmap()) })

	r.mu.Lock()
	defer r.mu.Unlock()

	// A service that is still starting may have no name yet.
	if len(addresses) == 0 {
		r.public.Set(key, time.Now().Add(lookupTimeout))
	} else if !own {
		r.public.Set(key, time.Now().Add(time.Hour))
	}

	return own
}

package crawl

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/cert"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	kubeclient "sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	crawlv1 "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/bolt"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/sites"
)

// front is the proxy that the client uses.
type front string

const (
	haproxy   front = "haproxy"
	tunnel    front = "tunnel"
	intercept front = "intercept"
)

// fronts starts with HAProxy, because the others are compared with it.
var fronts = []front{haproxy, tunnel, intercept}

const (
	token = "crawler-token"

	// haproxyRotation allows retries on another exit. HAProxy 2.6 still answers 502 if an exit drops a connection that
	// it has accepted, because it never sends a CONNECT twice.
	haproxyRotation = `
  mode http
  balance leastconn
  retries 3
  retry-on all-retryable-errors
  option redispatch 1
`
	haproxyBalancer = `
  mode tcp
  balance roundrobin
`
)

// startFront returns the client's proxy URL, and the CA that the client must trust.
func (r *rig) startFront(f front, s scenario, exits []*exit, siteCA string) (proxy *url.URL, caFile string) {
	proxy = &url.URL{Scheme: "http", User: url.UserPassword("any", token)}
	caFile = siteCA
	var replicas []string
	if f == haproxy {
		for range s.replicas {
			replicas = append(replicas, r.startHAProxy(haproxyRotation, addressesOf(exits)))
		}
	} else {
		targets := "targets: []"
		if f == tunnel && s.limited {
			targets = "targets: [{target: " + siteHost + ", perProxyPerMinute: 216}]"
		} else if s.rotated {
			targets = "targets: [{target: " + siteHost + ", requestsPerTunnel: 10}]"
		}
		o := gateway.Options{APIURL: r.startAPI(targets, exits), TargetRoots: must(cert.NewPool(siteCA))}
		if f == intercept {
			proxy.User = url.UserPassword("any,intercept", token)
			o.Authority, caFile = r.newCA("gateway-ca")
		}
		for range s.replicas {
			replicas = append(replicas, r.startGateway(o))
		}
	}
	proxy.Host = replicas[0]
	if len(replicas) > 1 {
		proxy.Host = r.startHAProxy(haproxyBalancer, replicas)
	}
	return proxy, caFile
}

// startHAProxy returns the address of a new HAProxy. The process inherits its listener, so clients can connect at once.
func (r *rig) startHAProxy(settings string, servers []string) string {
	l := listen(loopback())
	socket := must(l.File())
	config := `global
  maxconn 1024
listen front
  bind fd@3
  timeout connect 10s
  timeout client 90s
  timeout server 90s` + settings
	for i, address := range servers {
		config += fmt.Sprintf("  server s%d %s\n", i, address)
	}
	cmd := exec.Command("haproxy", "-db", "-f", r.writeFile(l.Addr().String()+".cfg", config))
	cmd.ExtraFiles = []*os.File{socket}
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = child.Attributes(syscall.SIGKILL)
	check(cmd.Start())
	check(socket.Close())
	check(l.Close())
	r.run(func(ctx context.Context) {
		context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })
		if err := cmd.Wait(); ctx.Err() == nil {
			panic(fmt.Sprint("haproxy exited: ", err))
		}
	})
	return l.Addr().String()
}

// startAPI wires the API as cmd/app does, with the exits as its Proxies. It returns the API's URL.
func (r *rig) startAPI(targetsFile string, exits []*exit) string {
	log := newLog()
	d := leader.New(leader.Options{
		Place:  bolt.New(filepath.Join(r.dir, "leases.db"), log),
		Notify: func(context.Context, lease.Notice) error { return nil },
		Log:    log,
	})
	targets := must(sites.Open(r.writeFile("targets.yaml", targetsFile), log, clock.RealClock{}))
	once, cancel := context.WithCancel(context.Background())
	cancel()
	targets.Follow(once, d.SetBudgets)
	tokens := r.writeFile("tokens.yaml", fmt.Sprintf(`tokens: [{name: crawler, sha256: "%x", scopes: [crawler]}]`, sha256.Sum256([]byte(token))))
	objects := fake.NewFakeClient()
	api := must(server.New(server.Options{
		Elector: d, Targets: targets, Secrets: objects, Objects: objects, Workflows: struct{ server.Signaller }{}, Log: log,
		Tokens: must(tokenstore.Open(tokens, "", log, clock.RealClock{})),
	}))
	check(api.Watch(context.Background(), &informer{exits: exits}))
	r.run(d.Run)
	r.run(api.RevokeLeases)
	r.run(api.MaintainUsage)
	<-d.Opened()
	l := listen(loopback())
	r.run(func(ctx context.Context) { check(server.Serve(ctx, l, api, log, nil)) })
	return "http://" + l.Addr().String()
}

// startGateway completes o with the defaults of `fairlead gateway`, and returns the gateway's address.
func (r *rig) startGateway(o gateway.Options) string {
	g := must(gateway.New(gateway.Options{
		APIURL: o.APIURL, Authority: o.Authority, TargetRoots: o.TargetRoots,
		Wait: 10 * time.Second, TurnWait: slots.MaxTurnWait, IdleTimeout: 90 * time.Second, LeaseTTL: 12 * time.Second, Grace: 2 * time.Minute,
		MaxConnections: 10000, Statistics: true,
		Clock: clock.RealClock{}, Metrics: prometheus.NewRegistry(), Log: newLog(),
	}))
	l := listen(loopback())
	r.run(func(ctx context.Context) { check(g.Serve(ctx, l)) })
	return l.Addr().String()
}

func newLog() *slog.Logger {
	level := slog.LevelError
	if testing.Verbose() {
		level = slog.LevelInfo
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
}

// informer stands in for Kubernetes. It delivers a Ready, External Proxy for each exit.
type informer struct {
	cache.Informer
	exits []*exit
}

func (i *informer) GetInformer(context.Context, kubeclient.Object, ...cache.InformerGetOption) (cache.Informer, error) {
	return i, nil
}

func (i *informer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	for n, e := range i.exits {
		name := fmt.Sprintf("exit-%03d", n)
		ip, port := e.address.IP.String(), int32(e.address.Port)
		h.OnAdd(&crawlv1.Proxy{
			ObjectMeta: metav1.ObjectMeta{Namespace: "bench", Name: name, UID: types.UID(name)},
			Spec: crawlv1.ProxySpec{
				Mode: crawlv1.ModeExternal, Endpoint: &crawlv1.Endpoint{Scheme: "http", Host: ip, Port: port},
				MaxLeases: int32(*maxLeases), Attributes: map[string]string{"pool": "vendor"},
			},
			Status: crawlv1.ProxyStatus{Phase: crawlv1.PhaseReady, IP: ip, Port: port, Conditions: []metav1.Condition{
				{Type: crawlv1.ConditionReady, Status: metav1.ConditionTrue},
				{Type: crawlv1.ConditionHealthy, Status: metav1.ConditionTrue},
			}},
		}, true)
	}
	return i, nil
}

func (i *informer) HasSyncedChecker() toolscache.DoneChecker { return i }
func (i *informer) Name() string                             { return "proxies" }

func (i *informer) Done() <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}

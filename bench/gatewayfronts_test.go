package bench

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"testing"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"example.com/fairlead/cmd"
	"example.com/fairlead/deploy/local/localtest"
)

// roleGateway makes the test binary run `fairlead gateway` under the CPU profiler.
const roleGateway = "bench-gateway"

// benchTargets limits limitedHost, and each host outside the domain of benchHost. The benchmark reaches neither limit.
const (
	limitedHost  = "limited.test"
	benchTargets = `targets: [{target: limited.test, perMinute: 60000000}, {target: "*", perMinute: 1200}, {target: "*.test", slowDown: true}]`
)

// gatewayRig holds what the sub-benchmarks of BenchmarkGateway share: a pool of upstream proxies and the API.
type gatewayRig struct {
	*world
	api       string
	upstreams []string
	// targetCA is the path of the CA certificate for the HTTPS site that the upstreams serve.
	targetCA string
}

func newGatewayRig(w *world) gatewayRig {
	r := gatewayRig{world: w}
	chain, key, err := cert.GenerateSelfSignedCertKey(benchHost(0), nil, nil)
	w.must("create the site's certificate", err)
	site, err := tls.X509KeyPair(chain, key)
	w.must("load the site's certificate", err)
	r.targetCA = r.writeFile("target-ca.crt", string(chain))
	for range 3 {
		r.upstreams = append(r.upstreams, w.startUpstream(site))
	}
	targets := r.writeFile("targets.yaml", benchTargets)
	r.api = w.startComponents(r.upstreams[0], "--targets", targets)
	w.importPool("vendor", r.upstreams)
	return r
}

// in returns a rig whose programs stop when b ends.
func (r gatewayRig) in(b *testing.B) gatewayRig {
	w := *r.world
	w.tb, r.world = b, &w
	return r
}

func (r gatewayRig) startGateway(flags ...string) front {
	command := []string{fairlead(r.tb)}
	if *gatewayProfile != "" {
		r.must("create the profile directory", os.MkdirAll(*gatewayProfile, 0o750))
		name := strings.NewReplacer("BenchmarkGateway/", "", "/", "-", "=", "-").Replace(r.tb.Name())
		command = selfCommand(r.tb, roleGateway, filepath.Join(*gatewayProfile, name+".pprof"))
	}

	return r.startGatewayOf("gateway", command, flags...)
}

func (r gatewayRig) startGatewayOf(name string, command []string, flags ...string) front {
	address := r.reserveAddress()
	command = append(command, "gateway", "--gateway-address", address, "--api-url", r.api, "--gateway-idle-timeout=1h")

	return r.startFront(name, address, append(command, flags...)...)
}

// startDev runs a whole stack of its own, with the upstreams as its pool.
func (r gatewayRig) startDev() front {
	address := r.reserveAddress()
	state := r.tb.TempDir()
	command := []string{
		fairlead(r.tb), "dev", "--state-dir", state, "--bin-dir", localtest.Dir(r.tb), "--gateway-address", address,
		"--http-address", r.reserveAddress(), "--default-probe-url", "http://" + r.upstreams[0],
	}

	for _, server := range []string{"echo", "etcd", "kubernetes", "temporal", "temporal-ui"} {
		command = append(command, "--"+server+"-port", strings.TrimPrefix(r.reserveAddress(), "127.0.0.1:"))
	}

	dev := r.startFront("dev", address, command...)
	r.importList("vendor", r.upstreams, "--kubeconfig", filepath.Join(state, "kubeconfig"), "-n", "default")

	token, err := fs.ReadFile(os.DirFS(state), "operator.token")
	r.must("read the token", err)

	dev.login = loginWithToken("any", strings.TrimSpace(string(token)))

	return dev
}

func (r gatewayRig) startInterceptingGateway() front {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	r.must("create the CA's key", err)
	ca, err := cert.NewSelfSignedCACert(cert.Config{CommonName: "bench"}, key)
	r.must("create the CA", err)
	keyPEM, err := keyutil.MarshalPrivateKeyToPEM(key)
	r.must("encode the CA's key", err)
	caPEM, err := cert.EncodeCertificates(ca)
	r.must("encode the CA", err)
	caFile := r.writeFile("ca.crt", string(caPEM))
	f := r.startGateway("--gateway-ca-cert", caFile, "--gateway-ca-key", r.writeFile("ca.key", string(keyPEM)), "--gateway-target-ca", r.targetCA)
	f.login = basicLogin("any,intercept")
	return r.trusting(f, caFile)
}

// startSquid runs one worker, which is Squid's default.
func (r gatewayRig) startSquid() front {
	address := r.reserveAddress()
	config := "http_port " + address + `
http_access allow all
never_direct allow all
cache deny all
access_log none
cache_log /dev/null
pid_filename none
pinger_enable off
dns_nameservers 127.0.0.1
udp_incoming_address 127.0.0.1
visible_hostname bench
max_filedescriptors 4096
shutdown_lifetime 0 seconds
`
	for i, upstream := range r.upstreams {
		config += fmt.Sprintf("cache_peer %s 0 round-robin no-query no-digest no-netdb-exchange name=p%d\n", strings.Replace(upstream, ":", " parent ", 1), i)
	}
	return r.startFront("squid", address, localtest.Program(r.tb, "squid"), "-N", "-n", fmt.Sprint("bench", os.Getpid()), "-f", r.writeFile("squid.conf", config))
}

// startHAProxy runs one thread per core, which is HAProxy's default.
func (r gatewayRig) startHAProxy() front {
	address := r.reserveAddress()
	config := `global
  maxconn 4096
listen front
  bind ` + address + `
  mode http
  balance roundrobin
  http-reuse always
  timeout connect 1m
  timeout client 1h
  timeout server 1h
`
	for i, upstream := range r.upstreams {
		config += fmt.Sprintf("  server p%d %s\n", i, upstream)
	}
	return r.startFront("haproxy", address, localtest.Program(r.tb, "haproxy"), "-db", "-f", r.writeFile("haproxy.cfg", config))
}

// startMitmproxy uses only the first upstream, because mitmproxy does not rotate.
func (r gatewayRig) startMitmproxy() front {
	address, dir := r.reserveAddress(), r.tb.TempDir()
	f := r.startFront("mitmproxy", address, localtest.Program(r.tb, "mitmdump"), "--quiet", "--mode", "upstream:http://"+r.upstreams[0]+"@"+address,
		"--set", "confdir="+dir, "--set", "ssl_verify_upstream_trusted_ca="+r.targetCA)
	return r.trusting(f, filepath.Join(dir, "mitmproxy-ca-cert.pem"))
}

func (r gatewayRig) startFront(name, address string, command ...string) front {
	f := front{running: r.start(name, command), name: name, address: address, login: basicLogin("any")}
	r.awaitListener(address)
	return f
}

func (r gatewayRig) trusting(f front, caFile string) front {
	var err error
	f.roots, err = cert.NewPool(caFile)
	r.must("read the CA of "+f.name, err)
	return f
}

func (r gatewayRig) writeFile(name, text string) (path string) {
	path = filepath.Join(r.tb.TempDir(), name)
	r.must("write "+name, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// runProfiledGateway implements roleGateway. args holds the profile's path, followed by the arguments for
// fairlead.
func runProfiledGateway(ctx context.Context, args []string) error {
	file, err := os.Create(args[0]) // #nosec G703 -- chosen by the benchmark's user
	if err != nil {
		return err
	}
	if err = pprof.StartCPUProfile(file); err == nil {
		os.Args = append(os.Args[:1:1], args[1:]...)

		if code := cmd.Run(ctx, "bench"); code != 0 {
			err = fmt.Errorf("the gateway exited with code %d", code)
		}
		pprof.StopCPUProfile()
	}
	return errors.Join(err, file.Close())
}

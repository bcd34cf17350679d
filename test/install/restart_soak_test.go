//go:build soak && node

package install

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// restartAll restarts every Deployment under each kind of client.
func (p *production) restartAll() {
	ca := issue(p.t, p.t.TempDir(), "gateway.test")
	p.kubectl("create", "secret", "tls", "gateway-ca", "--cert", ca.certFile(), "--key", ca.keyFile())

	oldGateways := strings.Fields(p.kubectl("get", "pods", "--selector=app.kubernetes.io/component=gateway", "--output=name"))
	p.helm("upgrade", "--set=gateway.intercept.caSecret=gateway-ca")
	p.awaitRollout()

	// The rollout ends before the Service drops the old pods, which sign with a CA that the crawlers do not trust.
	p.kubectl(append([]string{"wait", "--for=delete", "--timeout=1m"}, oldGateways...)...)

	token := p.token("crawler")
	defer startCrawl(p.t, slices.Concat(
		fetchers("opaque tunnels", p.gatewayURL("pool=first"), p.vars["SITE"], p.site.config.RootCAs),
		fetchers("intercepted tunnels", p.gatewayURL("pool=first,intercept"), p.vars["SITE"], ca.config.RootCAs),
		fetchers("fairlead connect", p.startConnect(), p.vars["TARGET"], nil),
		withAndWithoutKeepAlive("leases", &http.Transport{}, func(c *http.Client) error {
			_, err := leaseOnce(c, p.apiURL(), token, "first")

			return err
		}),
	))()

	old := strings.Fields(p.kubectl("get", "pods", "--selector=app.kubernetes.io/component in (starter,worker,api,gateway)", "--output=name"))
	p.kubectl("rollout", "restart", "deployment")
	p.awaitRollout()
	p.kubectl(append([]string{"wait", "--for=delete", "--timeout=1m"}, old...)...)
}

func (r *release) awaitRollout() {
	r.t.Helper()
	r.kubectl("rollout", "status", "deployment", "--timeout=2m")
}

// startConnect returns the URL of a local proxy that leads to the gateway's Service.
func (p *production) startConnect() *url.URL {
	port := testutil.ReservePort(p.t)
	connect := startDaemon(p.t, "connect", nil, localtest.Fairlead(p.t), "connect", "--api-url", p.apiURL(), "--token-file", p.operatorFile,
		"--gateway=http://"+p.vars["GATEWAY"]+":8091", "--allow-plaintext", "--proxy-private", "--pool=first", "--no-password", "--port", port)
	eventually.Within(p.t, "connect listens", promptly, func() bool { return strings.Contains(connect.log(), loopback(port)) })

	return &url.URL{Scheme: "http", Host: loopback(port)}
}

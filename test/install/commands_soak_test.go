//go:build soak && node

package install

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// firstCrawl runs the commands of docs/first-crawl.md through the port forwards of the chart's notes.
func (p *production) firstCrawl() {
	const api = "http://127.0.0.1:8090"

	p.portForward("service/fairlead-api", "8090")
	p.portForward("service/fairlead-gateway", "8091")

	list := tempFile(p.t, p.serveVendorProxy()+"\n"+p.serveVendorProxy()+"\n")
	p.expect(api, "2 of 2 proxies are Ready", "pool", "import", "vendor", list)
	p.expect(api, "", "pool", "set", "default/vendor", "--price-per-gb", "3.50", "--currency", "USD")
	p.expect(api, "", "pool", "set", "vendor", "--price-per-gb", "4", "--currency", "USD")

	// The site has a private address, which connect would otherwise reach directly.
	curl := []string{"--proxy-private", "--", "curl", "-fsS", "--max-time", "20", p.vars["SITE"]}
	p.checkProxied(p.expect(api, "", append([]string{"connect"}, curl...)...))
	p.checkProxied(p.expect(api, "", append([]string{"connect", "--gateway", "http://127.0.0.1:8091"}, curl...)...))

	p.expect(api, "shop.example now has includeSubdomains: true, perMinute: 120", "sites", "set", "shop.example", "--per-minute", "120", "--include-subdomains")
	p.expect(api, "", "pool", "create", "own", "--provider", "squid")

	p.expect(api, "maxLeases: 7", "pool", "set", "own", "--max-leases", "7")

	// Each command retains its released default namespace, so an import must find this pool instead of creating another.
	out, err := p.tryFairlead(api, "pool", "import", "own", list)
	if namespaces := p.namespaceOfPool("own"); err == nil || namespaces != "egress" {
		p.t.Errorf("import into a provider's pool: error %v and pools in %q, want a refusal and one pool:\n%s", err, namespaces, out)
	}

	p.expect(api, "vendor is deleted", "pool", "delete", "vendor", "--yes")
	p.expect(api, "own is deleted", "pool", "delete", "own", "--yes")
}

func (p *production) portForward(service, port string) {
	forward := startDaemon(p.t, "port-forward", nil, onNode(p.t, localtest.Program(p.t, "kubectl"), p.scoped([]string{"port-forward", service, port})...)...)
	eventually.Within(p.t, "kubectl forwards "+port, promptly, func() bool { return strings.Contains(forward.log(), "Forwarding from") })
}

func (p *production) namespaceOfPool(name string) string {
	return p.kubectl("get", "proxypools", "--all-namespaces", "--field-selector=metadata.name="+name, "--output=jsonpath={.items[*].metadata.namespace}")
}

// checkProxied verifies that a line of the output is the exit address of a proxy.
func (p *production) checkProxied(out string) {
	p.t.Helper()

	exits := strings.Fields(p.kubectl("get", "proxies", "--all-namespaces", "--output=jsonpath={.items[*].status.exitIP}"))
	if !slices.ContainsFunc(strings.Split(out, "\n"), func(line string) bool { return slices.Contains(exits, line) }) {
		p.t.Errorf("want a page with one of the exit addresses %v, got:\n%s", exits, out)
	}
}

func (p *production) connectFromPod() {
	p.kubectl("create", "namespace", "crawlers")
	defer p.kubectl("delete", "namespace", "crawlers", "--timeout=1m")

	p.kubectl("create", "--namespace=crawlers", "secret", "generic", "token", "--from-literal=crawler="+p.token("crawler"))
	p.kubectl("wait", "--namespace=crawlers", "--for=create", "serviceaccount/default")
	p.kubectl("create", "--namespace=crawlers", "--filename", p.expand("testdata/crawler.yaml"))
	p.kubectl("wait", "--namespace=crawlers", "--for=jsonpath={.status.containerStatuses[0].state.terminated.reason}", "--timeout=1m", "pod/crawler")
	p.checkProxied(p.kubectl("logs", "--namespace=crawlers", "crawler"))
}

// shareEntries adds entries through one replica, and reads them through the other and from a backup.
func (p *production) shareEntries() {
	var notified atomic.Bool

	webhook := serve(p.t, listenOnNode(p.t, 0), http.HandlerFunc(func(http.ResponseWriter, *http.Request) { notified.Store(true) }))
	replicas := p.replicas()
	p.expect(replicas[0], "", "token", "create", "shared-token")
	p.expect(replicas[0], "", "sites", "set", "shared.example", "--per-minute", "60")
	p.expect(replicas[0], "", "notify", "add", "shared-receiver", "--url-file", tempFile(p.t, webhook))

	if p.t.Failed() {
		return
	}

	backup := p.backUp(replicas[1])
	for command, name := range map[string]string{"token": "shared-token", "sites": "shared.example", "notify": "shared-receiver"} {
		eventually.Sees(p.t, "the other replica lists "+name, promptly, func() (bool, string) {
			out, err := p.tryFairlead(replicas[1], command, "ls")

			return err == nil && strings.Contains(out, name), out
		})

		if !strings.Contains(backup, name) {
			p.t.Errorf("the backup lacks %s", name)
		}
	}

	p.expect(replicas[1], "shared-receiver", "notify", "test")

	if !notified.Load() {
		p.t.Error("the webhook received no notification")
	}
}

// backUp returns a new backup's receiver keys and decoded Secret values. It omits the timeline, which also names entries.
func (p *production) backUp(api string) string {
	file := filepath.Join(p.t.TempDir(), "fairlead.backup")
	p.expect(api, "", "backup", file)

	reader, err := gzip.NewReader(strings.NewReader(readFile(p.t, file)))
	check(p.t, err)
	content, err := io.ReadAll(reader)
	check(p.t, err)

	values := bytes.Join(regexp.MustCompile(`"receiver\.[^"]+":"[^"]`).FindAll(content, -1), nil)
	for _, encoded := range regexp.MustCompile(`[A-Za-z0-9+/=]{16,}`).FindAll(content, -1) {
		values, _ = base64.StdEncoding.AppendDecode(values, encoded) // not every long word is base64
	}

	return string(values)
}

func (p *production) createToken(api, name string) string {
	token := regexp.MustCompile(`(?m)^fairlead_\S+$`).FindString(p.expect(api, "", "token", "create", name))
	if token == "" {
		p.t.Fatal("token create printed no token")
	}

	return token
}

func (p *production) revokeTokens() {
	replicas := p.replicas()
	token := p.createToken(replicas[0], "leaked")
	p.awaitStatus(replicas, token, http.StatusOK)
	p.helm("upgrade") // the rollback returns to this revision, at which the token is valid

	p.expect(replicas[0], "", "token", "revoke", "leaked", "--yes")
	p.awaitStatus(replicas, token, http.StatusUnauthorized)

	for i, args := range [][]string{p.helmArgs("upgrade", chartDir), p.scoped([]string{"rollback", "fairlead", "--wait"})} {
		run(p.t, "helm", args...)

		// Once a later token works, the replicas have also read what Helm wrote.
		later := p.createToken(p.apiURL(), fmt.Sprint("later-", i))
		p.awaitStatus(p.replicas(), later, http.StatusOK)
		p.awaitStatus(p.replicas(), token, http.StatusUnauthorized)
	}
}

// revokeGeneratedToken revokes the crawls' own token, and follows the remedy that the command prints.
func (p *production) revokeGeneratedToken() {
	const patch = `{"data":{"crawler":null}}`

	p.expect(p.apiURL(), "kubectl -n egress patch secret fairlead-tokens -p '"+patch+"'", "token", "revoke", "crawler", "--yes")
	p.awaitStatus(p.replicas(), p.token("crawler"), http.StatusUnauthorized)

	p.rotate("crawler")
	p.refreshVolumes()

	token := p.token("crawler")
	eventually.Sees(p.t, "the new token works", promptly, func() (bool, string) {
		code, body := get(http.DefaultClient, p.apiURL()+"/v1/whoami", "Authorization", "Bearer "+token)

		return code == http.StatusOK, body
	})
}

// awaitStatus allows the replicas 5 s to respond to a token with the given status.
func (p *production) awaitStatus(replicas []string, token string, want int) {
	p.t.Helper()

	deadline := time.Now().Add(5 * time.Second)

	for _, api := range replicas {
		// Faster polling would exceed the limit on failed logins.
		for ; ; time.Sleep(500 * time.Millisecond) {
			code, body := get(http.DefaultClient, api+"/v1/whoami", "Authorization", "Bearer "+token)
			if code == want {
				break
			}

			if time.Now().After(deadline) {
				p.t.Fatalf("%s responds to the token with %d %s, want %d", api, code, body, want)
			}
		}
	}
}

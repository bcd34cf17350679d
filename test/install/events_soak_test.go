//go:build soak && node

package install

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// This file holds the routine events that must cause no outage.

func (p *production) upgradeWithTypos() {
	defer p.helm("upgrade")

	before := slices.Concat(p.pods("api", ".metadata.name"), p.pods("worker", ".metadata.name"))

	typos := map[string]string{
		"perMinut": "api: {targets: [{target: shop.example, perMinut: 60}]}",
		"imag":     "providers: [{name: squid, type: kubernetes, kubernetes: {imag: example.test/squid}}]",
	}

	for _, field := range slices.Sorted(maps.Keys(typos)) {
		values := typos[field]

		out, err := p.try("helm", p.helmArgs("upgrade", chartDir, "--values", tempFile(p.t, values), "--timeout=1m")...)
		p.t.Log(out)

		if err == nil || !strings.Contains(out, field+`"`) {
			p.t.Fatalf("upgrade with the field %s: error %v, want a failure that names it:\n%s", field, err, out)
		}
	}

	if after := slices.Concat(p.pods("api", ".metadata.name"), p.pods("worker", ".metadata.name")); !slices.Equal(before, after) {
		p.t.Fatalf("pods = %v, want the earlier %v", after, before)
	}

	p.kubectl("delete", "pod", before[0], before[len(before)-1])
	p.awaitRollout()
}

func (p *production) editProvidersByHand() {
	write := func(content string) {
		p.kubectl("patch", "configmap", "fairlead-config", "--patch", fmt.Sprintf(`{"data":{"providers.yaml":%q}}`, content))
		p.refreshVolumes()
	}

	defer write(p.kubectl("get", "configmap", "fairlead-config", `--template={{index .data "providers.yaml"}}`))

	write("providers: [{name: squid, type: kubernetes, kubernetes: {imag: example.test/squid}}]")
	eventually.Sees(p.t, "status reports the unknown field", promptly, func() (bool, string) {
		out, _ := p.tryFairlead(p.apiURL(), "status")

		return strings.Contains(out, `imag"`), out
	})
}

func (p *production) rotatePassword() {
	const sessions = " FROM pg_stat_activity WHERE usename = 'leases'"

	defer func() {
		if p.t.Failed() {
			p.setPassword("first") // for the remaining subtests
			p.refreshVolumes()
			awaitOK(p.t, http.DefaultClient, p.apiURL()+"/readyz")
		}
	}()

	p.setPassword("second")
	p.refreshVolumes()
	p.sql("SELECT pg_terminate_backend(pid, 5000)" + sessions)

	token := p.token("crawler")
	for _, api := range p.replicas() {
		eventually.Sees(p.t, api+" grants a lease", promptly, func() (bool, string) {
			_, err := leaseOnce(http.DefaultClient, api, token, "first")

			return err == nil && p.sql("SELECT"+sessions) == 2, fmt.Sprint(err)
		})
	}

	p.awaitRollout()
}

func (p *production) evictProxy() {
	p.createPool("evicted")
	defer p.kubectl("delete", "--namespace=default", "proxypool/evicted", "--wait=false")

	token := p.token("crawler")
	evicted, err := leaseOnce(http.DefaultClient, p.apiURL(), token, "evicted")
	check(p.t, err)

	pod := p.kubectl("get", "pods", "--namespace=default", "--field-selector=status.podIP="+evicted, "--output=jsonpath={.items[0].metadata.name}")
	eviction := `{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"` + pod + `"}}`
	p.kubectl("create", "--raw=/api/v1/namespaces/default/pods/"+pod+"/eviction", "--filename", tempFile(p.t, eviction))

	var lastLease time.Duration

	for started := time.Now(); time.Since(started) < 6*time.Second; time.Sleep(crawlPause) {
		elapsed := time.Since(started)
		ip, err := leaseOnce(http.DefaultClient, p.apiURL(), token, "evicted")
		check(p.t, err)

		if ip == evicted {
			lastLease = elapsed
		}
	}

	p.t.Logf("the last lease was requested %s after the eviction", lastLease)

	if lastLease > 2*time.Second {
		p.t.Errorf("the pod was leased %s after its eviction, want at most 2s", lastLease)
	}
}

func (p *production) uninstall() {
	p.checkPermissions()

	if out, err := p.try("helm", "uninstall", "fairlead"); err != nil || !strings.Contains(out, "proxies-keep-running") {
		p.t.Errorf("helm uninstall: error %v, want a note that the proxies keep running:\n%s", err, out)
	}
}

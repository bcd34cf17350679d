//go:build soak && node

package kvm_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/kvmhost"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/secrets"
)

// BenchmarkTinyGuestServes measures from Create to the first proxied request.
func BenchmarkTinyGuestServes(b *testing.B) {
	l := newLab(b)
	var total time.Duration
	for b.Loop() {
		total += l.testDefaultUserData(kvmhost.TinyImage)
	}
	b.ReportMetric(total.Seconds()/float64(b.N), "s-to-serve")
}

// testDefaultUserData boots a guest with UEFI and returns the time until it served.
func (l lab) testDefaultUserData(image func(context.Context) (kvmhost.Image, error)) time.Duration {
	const user, password = "Crawler$HOME", "p w%41:é'"
	tb, ctx := l.tb, l.tb.Context()
	var err error
	l.image, err = image(ctx)
	must(tb, err)
	denied := strings.TrimSuffix(l.Settings.Address, ":22") // in the lab's own network namespace
	p := l.provider(func(s *labSettings) {
		s.DenyDestinations = []string{denied + "/32"}
		s.AllowDestinations = []string{kvmhost.EchoAddress, denied}
	})
	req := l.request("guest")
	req.Spec = crawl.ProxySpec{Port: 8888, KVM: &crawl.KVMSettings{MemoryMiB: 512}}
	req.Credentials = &secrets.Credentials{Username: user, Password: password}

	start := time.Now()
	inst, err := p.Create(ctx, req)
	must(tb, err)
	login, pace := url.UserPassword(user, password), time.Tick(500*time.Millisecond)
	eventually.Sees(tb, "the guest proxies a request", 10*time.Minute, func() (bool, string) {
		<-pace
		if inst, err = p.Get(ctx, req.ID); inst.State != provider.Running {
			return false, fmt.Sprint(inst, err)
		}
		reply := through(inst, login, kvmhost.EchoURL)
		return reply == "200 "+inst.Host+"\n", reply
	})
	elapsed := time.Since(start)
	tb.Logf("the %s guest served after %s", l.image.Name, elapsed)

	for name, tt := range map[string]struct {
		login        *url.Userinfo
		target, want string
	}{
		"no login":           {nil, kvmhost.EchoURL, "407"},
		"wrong password":     {url.UserPassword(user, "wrong"), kvmhost.EchoURL, "407"},
		"denied destination": {login, "http://" + denied + ":8085/", "403"},
		"guest's loopback":   {login, "http://127.0.0.1:8888/", "403"},
	} {
		if reply := through(inst, tt.login, tt.target); !strings.HasPrefix(reply, tt.want) {
			tb.Errorf("%s: got %.100q, want %s", name, reply, tt.want)
		}
	}
	if l.image.Name == "debian" {
		l.run("echo [] > lib/dnsmasq/virbr0.status; ip neigh flush dev virbr0")
		if again, err := p.Get(ctx, req.ID); again.Host != inst.Host {
			tb.Errorf("Get without a DHCP lease = %+v, %v", again, err)
		}
	}
	if must(tb, p.Delete(ctx, req.ID)); len(l.left()) > 0 {
		tb.Errorf("Delete left %v", l.left())
	}
	return elapsed
}

// through returns the status and body of a proxied request, or its error.
func through(inst provider.Instance, login *url.Userinfo, target string) string {
	proxy := &url.URL{Scheme: "http", User: login, Host: fmt.Sprintf("%s:%d", inst.Host, inst.Port)}
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{Proxy: http.ProxyURL(proxy), DisableKeepAlives: true}}
	resp, err := client.Get(target)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	body, _ := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %s", resp.StatusCode, body)
}

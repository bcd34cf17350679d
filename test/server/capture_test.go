//go:build soak && node

package server

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

const (
	siteURL     = "https://shop.example/"
	crawlerUser = 64200
)

// workstation is the crawler's host, with an ordinary user who has installed the usual clients.
type workstation struct {
	*machine
	// user is the start of a command line that runs as that user, and connect that of `fairlead connect`.
	user, connect string
}

func TestSoakNodeNoClientCrawlsFromItsOwnAddress(t *testing.T) {
	w := newWorkstation(t)

	commands := clients()
	all := slices.Sorted(maps.Keys(commands))

	for _, mode := range []struct {
		name, wrapper string
		clients       []string
	}{
		{"captured", "", all},
		{"without pidfd_getfd", "tools/python-clients/bin/python no_getfd.py ", testutil.PickSize([]string{"Go", "curl without proxy", "children and orphans"}, all)},
	} {
		w.step(mode.name, func(t *testing.T) {
			for _, client := range mode.clients {
				out, err := w.try(w.user + mode.wrapper + w.connect + "-- " + commands[client] + " 2> stderr")
				pages := strings.Fields(out)
				notices := w.run("tail -n 20 stderr")

				if err != nil || len(pages) < 2 || slices.ContainsFunc(pages, func(ip string) bool { return !slices.Contains(vendorIPs, ip) }) {
					t.Errorf("%s: %v; the site saw %q, want proxies\n%s", client, err, pages, notices)
				}

				mayBeOpaque := regexp.MustCompile("Java|Playwright|yt-dlp").MatchString(client)
				if opaque := strings.Count(notices, "intercepted"); opaque > 1 || opaque == 1 && !mayBeOpaque {
					t.Errorf("%s got opaque tunnels, or several notices:\n%s", client, notices)
				}
			}
		})
	}

	w.step("summary and name", func(t *testing.T) {
		line := w.run(`script -qec '%s%s --name nightly -- %s > /dev/null' /dev/null`, w.user, w.connect, clients()["aiohttp"])
		if !regexp.MustCompile(`^fairlead: 2 requests, 2 pages served, 2 addresses, [\d.]+ \w+; most traffic: shop\.example [\d.]+ \w+$`).MatchString(line) {
			t.Errorf("the summary is %q", line)
		}

		w.await(settle, `fairlead traffic | grep -E '^nightly +crawler .* 2 ' && fairlead sites shop.example | grep '^python fetch.py aiohttp on '`)
	})
	w.step("connect is killed", func(t *testing.T) {
		script := fmt.Sprintf(`kill -KILL $PPID; while kill -0 $PPID; do sleep 0.1; done 2> /dev/null; curl -s --noproxy "*" %s; echo status=$?`, siteURL)
		if out, _ := w.try(w.user + w.connect + "-- sh -c '" + script + "' | cat"); !strings.HasSuffix(out, "status=7") {
			t.Errorf("got %q, want a failed connection", out)
		}
	})
	w.step("a signal to every process", w.checkBroadcastSignal)
	w.checkOwnAddressUnseen(t)
}

func (w *workstation) checkOwnAddressUnseen(t *testing.T) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.visitors[crawlerIP] {
		t.Error("the site has seen the crawler's own address")
	}
}

// clients returns commands that each print the address that the site sees, at least twice.
func clients() map[string]string {
	const python = "tools/python-clients/bin/python fetch.py "

	all := map[string]string{
		"requests":             "tools/scrapy/bin/python fetch.py requests",
		"httpx":                python + "httpx",
		"aiohttp":              python + "aiohttp",
		"aiohttp and certifi":  python + "aiohttp-certifi",
		"urllib":               python + "urllib",
		"Crawlee":              "node fetch.js crawlee",
		"Node's fetch":         "node fetch.js fetch",
		"Node's https.get":     "node fetch.js https",
		"axios":                "node fetch.js axios",
		"Go":                   "./fetch",
		"Java":                 "java -Djavax.net.ssl.trustStore=roots.p12 -Djavax.net.ssl.trustStorePassword=changeit Fetch",
		"curl":                 "curl -fsS " + siteURL,
		"curl without proxy":   "curl -fsS --noproxy '*' http://shop.example/",
		"wget":                 "wget -qO- " + siteURL,
		"yt-dlp":               "tools/yt-dlp/bin/python -c 'import sys, yt_dlp; [print(yt_dlp.YoutubeDL().urlopen(sys.argv[1]).read().decode()) for _ in \"12\"]'",
		"Playwright":           "node fetch.js playwright",
		"Playwright on GNOME":  "env XDG_CURRENT_DESKTOP=GNOME node fetch.js playwright",
		"Scrapy":               "env URLS='" + siteURL + "?1 " + siteURL + "?2' tools/scrapy/bin/python -m scrapy runspider -L ERROR shop.py #",
		"children and orphans": `sh -c 'curl -fsS $0; (node fetch.js fetch $0 &) | cat; ` + python + `aiohttp $0 & wait'`,
	}

	for name, command := range all {
		if command, complete := strings.CutSuffix(command, " #"); complete {
			all[name] = command
		} else {
			all[name] = command + " " + siteURL
		}
	}

	return all
}

func newWorkstation(t *testing.T) *workstation {
	hosts := filepath.Join(scratch, "hosts")
	shell(t, "(cat /etc/hosts; echo %s shop.example) > %s; mount --bind %[2]s /etc/hosts", siteIP, hosts)
	t.Cleanup(func() { shell(t, "umount /etc/hosts") })

	w := &workstation{machine: newMachine(t, "")}
	w.start("--gateway-target-ca=" + w.caFile)
	w.run("fairlead token create crawler 2> /dev/null > crawler.token")
	w.importVendors("vendor", 2)

	// The tools may be below a home directory that the user cannot enter.
	for name, root := range map[string]string{
		"python-clients": "..", "playwright": "..", "scrapy": "../..", "yt-dlp": "../..", "axios": "..", "@crawlee": "..",
	} {
		shell(t, "mkdir -p %s/tools/%s/node_modules; mount --bind %s %[1]s/tools/%[2]s%[4]s", w.dir, name, filepath.Join(tool(t, name), root),
			map[string]string{"axios": "/node_modules", "@crawlee": "/node_modules"}[name])
	}

	t.Cleanup(func() {
		shell(t, "for d in %s/tools/*; do umount $d/node_modules 2> /dev/null || umount $d; done", w.dir)
	})

	// The site's CA stands for a public one, so every client has it among its own roots.
	shell(t, `cp testdata/clients/* ../e2e/testdata/shop/shop.py %[1]s; go build -o %[1]s/fetch testdata/clients/fetch.go; cd %[1]s
		javac Fetch.java; keytool -importcert -noprompt -file ca.crt -keystore roots.p12 -storepass changeit
		mkdir -p .pki/nssdb; certutil -d sql:.pki/nssdb -N --empty-password; certutil -d sql:.pki/nssdb -A -t C,, -n site -i ca.crt
		cat /etc/ssl/certs/ca-certificates.crt ca.crt > roots.crt; mount --bind roots.crt /etc/ssl/certs/ca-certificates.crt
		chown %[2]d . *.* .pki .pki/nssdb .pki/nssdb/*`, w.dir, crawlerUser)
	t.Cleanup(func() { shell(t, "umount /etc/ssl/certs/ca-certificates.crt") })

	modules := fmt.Sprintf("%s/tools/axios/node_modules:%[1]s/tools/@crawlee/node_modules:%[1]s/tools/playwright/lib/node_modules", w.dir)
	w.user = fmt.Sprintf("ip netns exec crawler setpriv --reuid %d --regid %[1]d --clear-groups env NODE_PATH=%s CHROMIUM=%s ",
		crawlerUser, modules, localtest.Program(t, "chromium"))
	w.connect = fmt.Sprintf("fairlead connect --api-url https://%s --token-file crawler.token --ca-file ca.crt ", machineIP)
	w.await(settle, "%s%s -- true", w.user, w.connect)

	return w
}

// checkBroadcastSignal stops a crawl as systemd does: the main process first, and then every other.
func (w *workstation) checkBroadcastSignal(t *testing.T) {
	const spider = "env URL=" + siteURL + " tools/scrapy/bin/python -m scrapy runspider pages.py -O items.json -s DOWNLOAD_DELAY=0.2"

	log := w.run(`rm -f started; %s%s -- %s 2>&1 & until [ -e started ]; do sleep 0.1; done
		kill $! $(cat /proc/$!/task/*/children); wait $!; tools/scrapy/bin/python -m json.tool items.json > /dev/null`, w.user, w.connect, spider)
	if strings.Count(log, "Received SIGTERM") != 1 || !strings.Contains(log, "Spider closed (shutdown)") {
		t.Errorf("Scrapy did not get exactly one signal:\n%s", log)
	}
}

//go:build soak && node

package server

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/fairlead/deploy/local/localtest"
)

// tool returns the target of a link in the directory of test programs.
func tool(t *testing.T, name string) string {
	path, err := filepath.EvalSymlinks(filepath.Join(localtest.Dir(t), name))
	check(t, err)
	return path
}

// crawlers returns programs without any proxy or certificate setting. Each fetches the site twice, and prints the bodies.
func crawlers(t *testing.T) map[string]string {
	const site = "https://" + siteIP + "/"
	python := func(dir, module, client string) string {
		return fmt.Sprintf(`%s/python -c 'import %s; c = %[2]s.%s(); [print(c.get("%s").text) for _ in "12"]'`, dir, module, client, site)
	}
	node := func(program, get string) string {
		return fmt.Sprintf(`%s --no-warnings -e '(async () => { for (const _ of "12") console.log(%s) })()'`, program, get)
	}
	axios := fmt.Sprintf(`(await require("%s/dist/node/axios.cjs").get("%s")).data`, tool(t, "axios"), site)
	spider, err := filepath.Abs("../e2e/testdata/shop/shop.py")
	check(t, err)
	// Unlike Debian's, this Node.js applies the proxy variables itself.
	recentNode := tool(t, "playwright") + "/node"
	return map[string]string{
		"curl":                   "curl -fsS " + site + " " + site,
		"requests":               python(filepath.Dir(tool(t, "scrapy")), "requests", "Session"),
		"httpx":                  python(tool(t, "python-clients"), "httpx", "Client"),
		"axios":                  node(localtest.Program(t, "node"), axios),
		"axios on a recent Node": node(recentNode, axios),
		"fetch on a recent Node": node(recentNode, `await (await fetch("`+site+`")).text()`),
		"Scrapy":                 fmt.Sprintf("env PYTHONDONTWRITEBYTECODE=1 URLS='%s %[1]s' %s runspider -L ERROR -s COOKIES_ENABLED=0 %s", site, tool(t, "scrapy"), spider),
	}
}

func TestSoakNodeCrawlersConnectFromAnotherMachine(t *testing.T) {
	m := newMachine(t, "")
	m.start("--gateway-target-ca=" + m.caFile)
	token := m.run("fairlead token create crawler 2> /dev/null | tee crawler.token")
	m.importVendors("vendor", 2)
	captured := capture(t, "crawler")
	connect := fmt.Sprintf("ip netns exec crawler fairlead connect --api-url https://%s --token-file crawler.token --ca-file %s ", machineIP, m.caFile)
	m.await(settle, "%s -- true", connect)
	wantRotation := func(name, command string) {
		t.Helper()
		if seen := slices.Sorted(strings.FieldsSeq(m.run("%s", command))); !slices.Equal(seen, vendorIPs) {
			t.Errorf("%s: the site saw %q, want %v", name, seen, vendorIPs)
		}
	}
	commands := crawlers(t)

	for _, name := range slices.Sorted(maps.Keys(commands)) {
		crawler := commands[name]

		wantRotation(name, connect+"-- "+crawler)
	}

	// The terminal sends Ctrl-C to both processes. The crawler must get it once, and can still finish its requests.
	check(t, os.WriteFile(filepath.Join(m.dir, "interrupted.sh"), []byte(`trap 'echo interrupted' INT; touch ready
		until [ -e typed ]; do sleep 0.1; done; sleep 1; curl -fsS https://`+siteIP+"/; exit 5"), 0o600))
	terminal := m.run(`(until [ -e ready ]; do sleep 0.1; done; printf '\003'; touch typed) | script -qec 'exec %s -- sh interrupted.sh' /dev/null; echo status=$?`, connect)
	if !regexp.MustCompile(`^\^Cinterrupted\s+198[\d.]+\s+fairlead: 1 request, 1 page served.*\s+status=5$`).MatchString(terminal) {
		t.Errorf("after Ctrl-C, the terminal shows %q; want one interruption, a page, the summary and status 5", terminal)
	}

	// Each page opens a tunnel, because a new browser loads it.
	browsers := []string{m.listen(connect + "--no-password --opaque --session one"), m.listen(connect + "--no-password --opaque --session two")}
	var seen []string
	for _, browser := range []int{0, 0, 1, 1, 0} {
		seen = append(seen, m.run(`ip netns exec crawler %s --headless --no-sandbox --disable-gpu --ignore-certificate-errors --user-data-dir=profile%d \
			--proxy-server=%s --proxy-bypass-list='*.com;*.org' --dump-dom https://%s/ 2> /dev/null | grep -o '198[0-9.]*'`,
			localtest.Program(t, "chromium"), browser, browsers[browser], siteIP))
	}
	if one, two := seen[0], seen[2]; !slices.Equal(seen, []string{one, one, two, two, one}) || !slices.Equal(slices.Sorted(slices.Values([]string{one, two})), vendorIPs) {
		t.Errorf("the site saw the browsers one, one, two, two and one at %v, want an address of %v for each", seen, vendorIPs)
	}

	if out, err := m.try(connect + "--gateway http://" + machineIP + ":8091 -- true"); err == nil || !strings.Contains(out, "unencrypted") {
		t.Errorf("a gateway URL without TLS: %v, %q; want a refusal", err, out)
	}
	if hasToken(captured(), token) {
		t.Error("the token crossed the network unencrypted")
	}
	// This shows that the capture would have found the token, and that only loopback may omit TLS.
	captured = capture(t, "crawler")
	out := m.run("ip netns exec crawler curl -sS -x http://any:%s@%s:8091 http://%s/", token, machineIP, siteIP)
	if found := hasToken(captured(), token); !found || !strings.Contains(out, "requires TLS") {
		t.Errorf("a remote client without TLS got %q, and its token was captured: %t", out, found)
	}

	// The machine's own crawlers need neither flags nor TLS, whichever address the gateway has.
	for _, address := range []string{":8091", machineIP + ":8091"} {
		m.stop(syscall.SIGTERM)
		m.start("--gateway-target-ca="+m.caFile, "--gateway-address="+address)
		wantRotation("local connect, "+address, "fairlead connect -- "+crawlers(t)["curl"])
		wantRotation("remote connect, "+address, connect+"-- "+crawlers(t)["curl"])
		wantRotation("local Scrapy, "+address, "https_proxy=http://any,intercept:"+token+"@127.0.0.1:8091 "+crawlers(t)["Scrapy"])
	}
}

// listen starts a `fairlead connect` without a command, and returns the URL that it prints.
func (m *machine) listen(line string) string {
	cmd := exec.Command("sh", "-c", "exec "+line)
	cmd.Dir = m.dir
	cmd.Env = []string{"PATH=" + prefix + "/bin:/usr/bin:/bin:/usr/sbin"}
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	check(m.t, err)
	check(m.t, cmd.Start())
	m.t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		check(m.t, cmd.Wait())
	})
	address, err := bufio.NewReader(out).ReadString('\n')
	check(m.t, err)
	return strings.TrimSpace(address)
}

// capture records the packets of a host's link until the returned function is called.
func capture(t *testing.T, host string) (stop func() []byte) {
	link, err := net.InterfaceByName(host)
	check(t, err)
	const everyProtocol = unix.ETH_P_ALL << 8 // in network byte order
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	check(t, err)
	check(t, unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: everyProtocol, Ifindex: link.Index}))
	socket := os.NewFile(uintptr(fd), host)
	var packets bytes.Buffer
	var reading sync.WaitGroup
	reading.Go(func() { _, _ = packets.ReadFrom(bufio.NewReaderSize(socket, 1<<20)) })
	return func() []byte {
		// The deadline lets the reader finish the packets that are queued.
		check(t, socket.SetReadDeadline(time.Now().Add(time.Second)))
		reading.Wait()
		check(t, socket.Close())
		return packets.Bytes()
	}
}

// hasToken reports whether packets contain a token, as text or in Base64 at any alignment.
func hasToken(packets []byte, token string) bool {
	forms := []string{token}
	for offset := range 3 {
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(token[offset:offset+24])))
	}
	return slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(packets, []byte(form)) })
}

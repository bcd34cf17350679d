//go:build verify

package gateway

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

// ownFields matches the fields that the gateway adds to a response or writes itself.
var ownFields = regexp.MustCompile(`(?im)^(Fairlead-.*|Connection|Content-Length|Transfer-Encoding):.*\n`)

// visitResult is what curl and the site saw.
type visitResult struct {
	Status, Fields, Body string
	Requests             []string
}

// transparency is one row of the differential test.
type transparency struct {
	// response is what the site sends, and tls edits its configuration. plain turns TLS off.
	response string
	tls      func(*tls.Config)
	plain    bool
	// start, if set, starts another kind of site and returns its port. Only the status is compared.
	start func(*testing.T) string
	path  string
	curl  []string
	// setting is what the gateway's error must name, if interception cannot work without it.
	setting string
}

func (s *oddSites) curl(t *testing.T, user, address string, options ...string) visitResult {
	options = append([]string{"-sSig", "--noproxy", "", "--proxytunnel", "--suppress-connect-headers", "--cacert", s.bundle,
		"-x", "http://" + user + ":crawler-token@" + s.address, address}, options...)
	out, err := exec.CommandContext(t.Context(), "curl", options...).CombinedOutput()
	if err != nil {
		t.Fatalf("curl as %s: %v: %.300s", user, err, out)
	}
	var o visitResult
	for rest := strings.ReplaceAll(string(out), "\r\n", "\n"); o.Status == "" || o.Status[0] == '1'; rest = o.Body {
		o.Fields, o.Body, _ = strings.Cut(rest, "\n\n")
		o.Status = strings.Fields(o.Fields)[1]
	}
	_, o.Fields, _ = strings.Cut(ownFields.ReplaceAllString(o.Fields+"\n", ""), "\n")
	return o
}

func (s *oddSites) compare(t *testing.T, row transparency) {
	config, scheme := &tls.Config{Certificates: []tls.Certificate{issue(&s.root, siteTemplate())}}, "https"
	if row.tls != nil {
		row.tls(config)
	}
	if row.plain {
		config, scheme = nil, "http"
	}
	site := startRawSite(t, config, cmp.Or(row.response, statusOK+fixedOK))
	if row.start != nil {
		site.port = row.start(t)
	}
	visit := func(user, host string) visitResult {
		o := s.curl(t, user, scheme+"://"+host+":"+site.port+row.path, row.curl...)
		o.Requests = site.takeRequests()
		return o
	}
	host := map[string]string{"": ordinaryHost, skipSetting: unverifiedHost, tunnelSetting: tunneledHost}[row.setting]
	if row.setting != "" {
		if body := visit("intercept", ordinaryHost).Body; !strings.Contains(body, "`"+row.setting+"` for "+ordinaryHost) {
			t.Errorf("the error %q does not name %q", body, row.setting)
		}
	}
	want, got := visit("any", host), visit("intercept", host)
	if row.start != nil {
		want, got = visitResult{Status: want.Status}, visitResult{Status: got.Status}
	}
	equal(t, "intercepted, compared with the tunnel", got, want)
}

func TestInterceptionMatchesATunnel(t *testing.T) {
	s := newOddSites(t)
	for _, table := range []map[string]transparency{oddRequests(t), oddResponses(), s.oddHandshakes()} {
		for name, row := range table {
			t.Run(name, func(t *testing.T) { s.compare(t, row) })
		}
	}
}

func oddRequests(t *testing.T) map[string]transparency {
	large := "@" + writeFile(t, "upload", strings.Repeat("0123456789", 20_000))
	return map[string]transparency{
		"GET":               {path: "/a/../b|c?q=%2f&r=[1]", curl: []string{"--path-as-is"}},
		"HEAD":              {curl: []string{"-I"}, response: statusOK + "Content-Length: 2\r\n\r\n"},
		"form":              {curl: []string{"-d", "a=1"}},
		"empty POST":        {curl: []string{"-d", ""}},
		"large upload":      {curl: []string{"--data-binary", large}},
		"chunked upload":    {curl: []string{"--data-binary", large, "-H", "Content-Type: text/plain", "-H", "Transfer-Encoding: chunked"}},
		"GET with a body":   {curl: []string{"-X", "GET", "-d", "{}"}},
		"unknown method":    {curl: []string{"-X", "PROPFIND"}},
		"OPTIONS *":         {curl: []string{"-X", "OPTIONS", "--request-target", "*"}},
		"browser's fields":  {curl: []string{"-H", "Connection: keep-alive", "-H", "sec-ch-ua: x", "-H", "Cookie: a=1", "-H", "Cookie: b=ü", "-H", "TE: trailers"}},
		"forwarding fields": {curl: []string{"-H", "X-Forwarded-For: 192.0.2.1", "-H", "Via: 1.1 crawler"}},
		"another Host":      {curl: []string{"-H", "Host: other.test"}},
		"plain HTTP":        {plain: true, curl: []string{"-H", "Host: other.test"}},
		"ignored upgrade":   {plain: true, curl: []string{"--http2"}},
		"70 KiB of fields":  {curl: []string{"-H", "X-Pad: " + strings.Repeat("a", 70<<10)}, setting: tunnelSetting},
	}
}

func oddResponses() map[string]transparency {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	must(io.WriteString(packer, "ok"))
	check(packer.Close())
	return map[string]transparency{
		"site's fields":       {response: statusOK + "Via: 1.1 varnish\r\nset-cookie: a=1\r\nSet-Cookie: b=\xe9\r\n" + fixedOK},
		"until close":         {response: "HTTP/1.0 200 OK\r\n\r\nok"},
		"bare line feeds":     {response: "HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n2\nok\n0\n\n"},
		"no reason":           {response: "HTTP/1.1 200\r\n" + fixedOK},
		"HTTP/2 status line":  {response: "HTTP/2 200 OK\r\n" + fixedOK},
		"status 999":          {response: "HTTP/1.1 999 Request denied\r\n" + fixedOK},
		"site's 407":          {response: "HTTP/1.1 407 Sign in\r\n" + fixedOK},
		"503 without a date":  {response: "HTTP/1.1 503 Down\r\n" + fixedOK, curl: []string{"-d", ""}}, // a GET would be repeated
		"early hints":         {response: "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + statusOK + fixedOK},
		"chunked twice":       {response: statusOK + strings.Repeat("Transfer-Encoding: chunked\r\n", 2) + chunkedOK},
		"chunked and length":  {response: statusOK + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n" + chunkedOK},
		"identity coding":     {response: statusOK + "Transfer-Encoding: identity\r\n" + fixedOK},
		"length twice":        {response: statusOK + "Content-Length: 2\r\n" + fixedOK},
		"length with a unit":  {response: statusOK + "Content-Length: 2 bytes\r\n\r\nok"},
		"70 KiB of fields":    {response: statusOK + strings.Repeat("X-Pad: "+strings.Repeat("a", 1000)+"\r\n", 70) + fixedOK},
		"gzip transfer":       {response: fmt.Sprintf("%sTransfer-Encoding: gzip, chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", statusOK, packed.Len(), &packed), curl: []string{"--tr-encoding"}},
		"conflicting lengths": {response: statusOK + "Content-Length: 1\r\n" + fixedOK, setting: tunnelSetting},
	}
}

func (s *oddSites) oddHandshakes() map[string]transparency {
	only := func(suite uint16) func(*tls.Config) {
		return func(c *tls.Config) {
			c.Certificates, c.MaxVersion, c.CipherSuites = []tls.Certificate{s.rsaCertificate()}, tls.VersionTLS12, []uint16{suite}
		}
	}
	presenting := func(certificate tls.Certificate) func(*tls.Config) {
		return func(c *tls.Config) { c.Certificates = []tls.Certificate{certificate} }
	}
	openssl := func(options ...string) func(*testing.T) string {
		return func(t *testing.T) string { return s.startOpenSSL(t, options...) }
	}
	identity := issue(&s.root, siteTemplate())
	identityFile := writeFile(s.t, "client.pem", encodePEM("CERTIFICATE", identity.Leaf.Raw)+encodePEM("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(identity.PrivateKey))))
	return map[string]transparency{
		"RSA key exchange":     {tls: only(tls.TLS_RSA_WITH_AES_128_GCM_SHA256)},
		"CBC with SHA-256":     {tls: only(tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256)},
		"renegotiation":        {start: openssl("-state", "-no_resumption_on_reneg")},
		"CBC with SHA-384":     {start: openssl("-www", "-cipher", "ECDHE-RSA-AES256-SHA384"), setting: tunnelSetting},
		"self-signed":          {tls: presenting(issue(nil, siteTemplate())), curl: []string{"-k"}, setting: skipSetting},
		"another name":         {tls: presenting(issue(&s.root, &x509.Certificate{DNSNames: []string{"other.test"}})), curl: []string{"-k"}, setting: skipSetting},
		"another CONNECT host": {curl: []string{"--connect-to", "::edge.test:"}},
		"optional client cert": {tls: func(c *tls.Config) { c.ClientAuth = tls.RequestClientCert }},
		"required client cert": {tls: func(c *tls.Config) { c.ClientAuth = tls.RequireAnyClientCert }, curl: []string{"--cert", identityFile}, setting: tunnelSetting},
		"only HTTP/2":          {start: s.startHTTP2, setting: tunnelSetting},
	}
}

func (s *oddSites) startHTTP2(t *testing.T) string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 2 {
			panic(http.ErrAbortHandler)
		}
	}))
	server.EnableHTTP2, server.TLS = true, &tls.Config{Certificates: []tls.Certificate{issue(&s.root, siteTemplate())}}
	server.StartTLS()
	t.Cleanup(server.Close)
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	return port
}

// Chromium loads such a site, and curl does not.
func TestMissingIntermediatesAreDownloadedThroughTheProxy(t *testing.T) {
	s := newOddSites(t)
	var downloads atomic.Int32
	files := map[string][]byte{}
	repository := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		downloads.Add(1)
		if file, ok := files[r.URL.Path]; ok {
			_, _ = w.Write(file)
		} else {
			http.Redirect(w, r, r.URL.Path+"x", http.StatusFound)
		}
	}))
	// Only the proxy can resolve this name.
	base := strings.Replace("http://"+repository.Listener.Addr().String(), "127.0.0.1", "ca.test", 1)
	ca := func(issuer *tls.Certificate, name string, urls ...string) tls.Certificate {
		return issue(issuer, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, IssuingCertificateURL: urls})
	}
	upper := ca(&s.root, "upper")
	lower, untrusted := ca(&upper, "lower", base+"/upper"), ca(nil, "untrusted")
	bundler := exec.CommandContext(t.Context(), "openssl", "crl2pkcs7", "-nocrl", "-outform", "DER", "-certfile", writeFile(t, "upper.pem", encodePEM("CERTIFICATE", upper.Leaf.Raw)))
	files["/lower"], files["/upperx"], files["/untrusted"] = lower.Leaf.Raw, must(bundler.Output()), untrusted.Leaf.Raw
	repository.Start()
	t.Cleanup(repository.Close)

	visit := func(issuer *tls.Certificate, path string) string {
		site := startRawSite(t, &tls.Config{Certificates: []tls.Certificate{issue(issuer, siteTemplate(base+path))}}, statusOK+fixedOK)
		status := s.curl(t, "intercept", "https://"+ordinaryHost+":"+site.port).Status
		return fmt.Sprint(status, " after ", downloads.Swap(0), " downloads")
	}
	got := []string{visit(&lower, "/endless"), visit(&untrusted, "/untrusted"), visit(&lower, "/lower"), visit(&lower, "/lower")}
	equal(t, "results", got, []string{"502 after 4 downloads", "502 after 1 downloads", "200 after 3 downloads", "200 after 0 downloads"})
}

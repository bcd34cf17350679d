package proxylist

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestFormats(t *testing.T) {
	for input, want := range map[string]string{
		"192.0.2.1:8080":                         "http://192.0.2.1:8080",
		" Gate.Example.:80  # Berlin":            "http://gate.example:80",
		"a.example:80:u:p":                       "http://***@a.example:80 u p",
		"a.example:80:u:p:a@s#s;w,d%41":          "http://***@a.example:80 u p:a@s#s;w,d%41",
		"a.example:80:me@mail.example:p":         "http://***@a.example:80 me@mail.example p",
		"a.example:80:u:p@ss:1":                  "http://***@a.example:80 u p@ss:1",
		"a.example:80:key:":                      "http://***@a.example:80 key",
		"u:p@ss@a.example:80":                    "http://***@a.example:80 u p@ss",
		"u:123:x@a.example:80":                   "http://***@a.example:80 u 123:x",
		"SOCKS5h://u:p%40ss@[2001:DB8::1]:1080/": "socks5://***@[2001:db8::1]:1080 u p@ss",
		"http://u:12#p/%@a.example:80":           "http://***@a.example:80 u 12#p/%",
		"https://a.example:443:u:p":              "https://***@a.example:443 u p",
		"[2001:db8::1]:80:u:p":                   "http://***@[2001:db8::1]:80 u p",
		"\xff\xfea\x00:\x008\x00":                "http://a:8",
		compressed("a.example:80"):               "http://a.example:80",
		"a.example:80;":                          "http://a.example:80",
		"b:1:u:p;a:1:u:p;":                       "http://***@a:1 u p|http://***@b:1 u p",
		"a:1:u:session1\na:1:u:session2":         "http://***@a:1 u session1|http://***@a:1 u session2",

		"http://u-{country=us}:p%40{session}@a.example:80":           "http://***@a.example:80 u-{country=us} p@{session}",
		"{session}:p_{country}@a.example:80":                         "http://***@a.example:80 {session} p_{country}",
		"a.example:80:u;sid={session};cc={country=us}:p":             "http://***@a.example:80 u;sid={session};cc={country=us} p",
		"host,port,user,pass\na.example,80,u-{country=us},{session}": "http://***@a.example:80 u-{country=us} {session}",

		"\ufeff# list\r\n\r\nb:1\r\na:1\rhttp://B:1":                             "http://a:1|http://b:1",
		"Proxy Address;Port;Login;Password;Country Code\n::1;80;u;\"p;\"\"\";DE": `http://***@[::1]:80 country_code="DE" u p;"`,
		"ip\tport\ttype\n192.0.2.1\t1080\tSOCKS5":                                `socks5://192.0.2.1:1080 type="SOCKS5"`,
		"proxy,city\nu:p@a:1,Köln\n,\n":                                          `http://***@a:1 city="Köln" u p`,
		"host,port,user,pass,string,api key\nproxy,1,u,p,proxy:1:u:p,k":          "http://***@proxy:1 u p",
		"host,port,tag\na,1,y\na,1,x":                                            `http://a:1 tag="x"`,
	} {
		list, err := Parse([]byte(input), "", "")
		if err != nil || list.Invalid > 0 {
			t.Errorf("%q: %v, %v", input, list, err)
			continue
		}
		var got []string
		for _, e := range list.Entries {
			got = append(got, strings.TrimSpace(fmt.Sprintln(e, e.Username, e.Password)))
		}
		if strings.Join(got, "|") != want {
			t.Errorf("%q: got %q, want %q", input, got, want)
		}
	}
}

func TestInvalidLinesAreReportedWithoutTheirText(t *testing.T) {
	got, err := Parse([]byte(`# comment
a.example:80
a.example:99999:u:secret
u:secret@192.0.2.999:80
socks4://u:secret@a.example:80
secret
fd00:1::1:8080
a.example:80:u:secret@b.example:80
a.example:80`), "socks5", "")
	want := &List{Entries: []Entry{{Scheme: "socks5", Host: "a.example", Port: 80}}, Duplicates: 1, Invalid: 6, Errors: []string{
		"line 3: " + errPort.Error(), "line 4: " + errHost.Error(), "line 5: the scheme is not http, https or socks5",
		"line 6: " + errFormat.Error(), "line 7: " + errHost.Error(), "line 8: " + errAmbiguous.Error(),
	}}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestUnusableListsAreRejected(t *testing.T) {
	var full strings.Builder
	for port := range maxEntries {
		fmt.Fprintf(&full, "a.example:%d\n", port+1)
	}

	if _, err := Parse([]byte(full.String()), "", ""); err != nil {
		t.Errorf("a list at the limit: %v", err)
	}
	for want, input := range map[string]string{
		"empty":          "# nothing\nhost,port\n",
		"HTML":           "\n<!DOCTYPE html>\na.example:80",
		"no valid entry": `{"error":403}`,
		"quoted cell":    "host,port,user\na,1,\"x\ny\"",
		"20001 entries":  full.String() + "b.example:1",
		"8 MiB":          compressed(strings.Repeat("#", maxBytes+1)),
	} {
		if _, err := Parse([]byte(input), "", ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func compressed(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.String()
}

func TestConnectionStringsDoNotBecomeAttributes(t *testing.T) {
	for _, cell := range []string{"a.example:80:user:s3cret", "user:s3cret@a.example:80"} {
		list, err := Parse([]byte("host,port,line,country\na.example,80,"+cell+",de\n"), "http", "")
		if err != nil {
			t.Fatal(err)
		}
		if got := list.Entries[0].Attributes; len(got) != 1 || got["country"] != "de" {
			t.Errorf("%s: attributes %v, want only the country", cell, got)
		}
	}
}

package probe

import (
	"net/netip"
	"testing"
)

func TestEchoFormats(t *testing.T) {
	for body, want := range map[string][2]string{
		"2001:db8::1\n":             {"2001:db8::1"},
		"\ufeff192.0.2.1\r\n":       {"192.0.2.1"},
		`"192.0.2.1"`:               {"192.0.2.1"},
		`{"query":"192.0.2.1"}`:     {"192.0.2.1"},
		`{"origin":"192.0.2.1:80"}`: {"192.0.2.1"},
		`{"client_ip":"10.0.0.9"}`:  {"10.0.0.9"},
		"h=shop\nip=192.0.2.1\n":    {"192.0.2.1"},
		"<p>192.0.2.1</p>":          {"invalid IP"},

		`{"dns":{"ip":"192.0.2.53"},"ip":"::ffff:192.0.2.1"}`:                               {"192.0.2.1"},
		`{"ip":"192.0.2.1","headers":{"X-Forwarded-For":"unknown"}}`:                        {"192.0.2.1"},
		`{"ip":"192.0.2.1","headers":{"X-Forwarded-For":"192.0.2.1, 10.1.1.1"}}`:            {"192.0.2.1"},
		`{"origin":"203.0.113.7, 192.0.2.1","headers":{"x-forwarded-for":["203.0.113.7"]}}`: {"192.0.2.1", "X-Forwarded-For"},
		`{"ip":"192.0.2.1","forwarded":"proto=http;For=\"[2001:db8::7]:4711\""}`:            {"192.0.2.1", "Forwarded"},
		"REMOTE_ADDR = 192.0.2.1\nHTTP_X_REAL_IP = 203.0.113.7\n":                           {"192.0.2.1", "X-Real-IP"},
		"Host: shop\r\nX-Forwarded-For: 10.0.0.9\r\n":                                       {"invalid IP", "X-Forwarded-For"},
	} {
		e := response{status: 200, body: []byte(body), local: netip.MustParseAddr("10.0.0.9")}.echoed()
		if got := [2]string{e.exit.String(), e.leak}; got != want {
			t.Errorf("%q: got exit and leak %q, want %q", body, got, want)
		}
	}
}

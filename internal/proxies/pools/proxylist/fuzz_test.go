package proxylist

import (
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// FuzzParse checks that any accepted list is sorted and distinct, and that its entries are
// unchanged after they are written as URLs and parsed again.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		"10.0.0.1:8080\n10.0.0.1:8080\n# comment\n", "a.example.com:8000-8002:alice:p@ss", "socks5://alice:p%40ss@[2001:db8::1]:1080",
		"alice:secret@proxy:3128; bob:secret@proxy:3129", "a.example.com 3128 alice secret", "10.0.0.1:80 DE-H +",
		"host,port,user,password,country\na.example.com,80,alice,\"a,b\",DE\n", "HTTP;SOCKS5\n10.0.0.1:80;10.0.0.1:1080",
		`{"data":[{"ip":"10.0.0.1","port":80,"username":"u-{session}","password":"p"}]}`, "\xff\xfea\x00:\x001\x00",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		list, err := Parse(data, "", "")
		if err != nil {
			return
		}
		// A port range can expand to thousands of similar entries.
		for i, want := range list.Entries[:min(len(list.Entries), 20)] {
			if i > 0 && compare(list.Entries[i-1], want) >= 0 {
				t.Errorf("%v is not sorted after %v", want, list.Entries[i-1])
			}
			want.Attributes = nil
			checkOnlyEntry(t, entryURL(want), "", want)
		}
	})
}

// FuzzPassword checks that a valid password is read unchanged from each unambiguous layout.
func FuzzPassword(f *testing.F) {
	for _, seed := range []string{"secret", "p@ss:w/rd", "1234", "a,b;c|d", `"a b"`, "100%", "#?", "пароль", "b.example.com:80", "000,", "secret;"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, password string) {
		want := Entry{Scheme: "http", Host: "10.0.0.1", Port: 8080, Username: "alice", Password: password}
		if want.checkCredentials() != nil {
			return
		}
		checkOnlyEntry(t, entryURL(want), "", want)
		// The other layouts trim spaces and have no escape for text that looks like a web page.
		if strings.TrimSpace(password) != password || strings.ContainsAny(password, "<\u00a0") {
			return
		}
		want.Attributes = map[string]string{}
		quoted := `"` + strings.ReplaceAll(password, `"`, `""`) + `"`
		checkOnlyEntry(t, "host,port,user,password\n10.0.0.1,8080,alice,"+quoted, "", want)
		checkOnlyEntry(t, "10.0.0.1,8080,alice,"+quoted, "host,port,user,password", want)
	})
}

// FuzzErrorsOmitPassword checks that no message quotes a password, whatever surrounds it.
func FuzzErrorsOmitPassword(f *testing.F) {
	for _, seed := range [][2]string{
		{"10.0.0.1:99999:alice:", ""}, {"ftp://alice:", "@10.0.0.1:21"}, {"http://alice:%zz", "@10.0.0.1"},
		{"10.0.0.1,80,alice,", ",x,y\n10.0.0.2:80"}, {"host,port,a,b\n10.0.0.1,80,alice,", ""}, {"host,port,password\n10.0.0.1,80,\"", ""},
		{`[{"ip":"10.0.0.1","port":80,"user":"alice","password":"`, `"`}, {`[{"ip":"10.0.0.1","port":"x","password":"`, `"}]`},
	} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		const password = "zq7hunter2xv"
		// Messages may quote JSON keys and headings, so skip inputs in which the password could be part of one.
		if strings.Contains(before, "{") && strings.Contains(after, ":") {
			return
		}

		for line := range strings.FieldsFuncSeq(before+password+after, func(r rune) bool { return r == '\r' || r == '\n' }) {
			if strings.Contains(line, password) && parseHeader(line, settings{}) != nil {
				return
			}
		}

		var messages []string
		if list, err := Parse([]byte(before+password+after), "", ""); err != nil {
			messages = []string{err.Error()}
		} else {
			messages = append(slices.Clone(list.Errors), list.Warning())
		}
		if text := strings.Join(messages, "\n"); strings.Contains(text, password) {
			t.Errorf("the password is quoted in %q", text)
		}
	})
}

func entryURL(e Entry) string {
	u := url.URL{Scheme: e.Scheme, Host: net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))}
	if e.Username != "" {
		u.User = url.UserPassword(e.Username, e.Password)
	}
	return u.String()
}

func checkOnlyEntry(t *testing.T, text, layout string, want Entry) {
	t.Helper()

	list, err := Parse([]byte(text), "", layout)
	if err != nil {
		t.Fatalf("parse %q: %v", text, err)
	}
	if diff := cmp.Diff([]Entry{want}, list.Entries); diff != "" {
		t.Errorf("parse %q (-want +got):\n%s", text, diff)
	}
}

package proxylist

import (
	"fmt"
	"strings"
	"testing"
)

func TestTotalsAndNotesAreNotProxies(t *testing.T) {
	const table, text = "host,port,username,password\n192.0.2.1,8080,bob,secret\n", "# vendor\n192.0.2.1:8080:bob:secret\n"
	want := "http://192.0.2.1:8080 bob secret|line 3: " + errLabel.Error()
	for _, tt := range []struct{ input, layout string }{
		{table + "Total,1,,", ""}, {table + "Summe,8080,1,1", ""}, {table + "Yhteensa,1", ""}, {table + "Total,1,,", "host,port,user,password"},
		{text + "Total:2", ""}, {text + "Expires:2027", ""}, {text + "Time:12:30:45", ""}, {text + "Ports:8000-8100", ""},
	} {
		if got := describe(tt.input, tt.layout); got != want {
			t.Errorf("%q: got %q, want %q", tt.input, got, want)
		}
	}
}

func TestOneWordHostsRemainProxies(t *testing.T) {
	for input, want := range map[string]string{
		"squid1:3128\nsquid2:81":             "2 proxies",
		"Total:2\nsquid1:3128\nsquid2:3128":  "2 proxies",
		"192.0.2.1:80\nhttp://total:2":       "2 proxies",
		"192.0.2.1:80\ntotal:2:bob:secret":   "2 proxies",
		"squid:3128\n192.0.2.1:80\ntor:9050": "3 proxies line 1 has a one-word host",
	} {
		list, err := Parse([]byte(input), "", "")
		if err != nil {
			t.Fatal(err)
		}
		warning, _, _ := strings.Cut(list.Warning(), ",")
		if got := strings.TrimSpace(fmt.Sprint(len(list.Entries), " proxies ", warning)); got != want {
			t.Errorf("%q: got %q, want %q", input, got, want)
		}
	}
}

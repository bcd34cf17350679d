package app

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

func TestElectionNamespace(t *testing.T) {
	live := localtest.Client(t, localtest.ControlPlane(t))
	pod := filepath.Join(t.TempDir(), "namespace")
	if err := os.WriteFile(pod, []byte("kube-public\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const missing = `namespace "nowhere" does not exist: create it or set --leader-election-namespace`
	tests := []struct{ name, given, podFile, want, err string }{
		{name: "the given one", given: "kube-system", podFile: pod, want: "kube-system"},
		{name: "the pod's namespace", podFile: pod, want: "kube-public"},
		{name: "default outside of pods", podFile: pod + ".none", want: "default"},
		{name: "one that does not exist", given: "nowhere", podFile: pod, err: missing},
		{name: "an unreadable file", podFile: filepath.Dir(pod), err: "--leader-election-namespace"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := findElectionNamespace(t.Context(), tt.given, tt.podFile, live)
			if got != tt.want || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
				t.Errorf("got %q, %v, want %q, %q", got, err, tt.want, tt.err)
			}
		})
	}
}

func TestInvalidManagerSettingsNameTheirFlag(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	taken := l.Addr().String()
	for _, tt := range []struct {
		settings managerSettings
		want     []string
	}{
		{managerSettings{metricsAddress: taken}, []string{taken, fmt.Sprintf("process %d", os.Getpid()), "--metrics-address"}},
		{managerSettings{healthAddress: taken}, []string{taken, fmt.Sprintf("process %d", os.Getpid()), "--health-address"}},
		{managerSettings{metricsAddress: ":9102", healthAddress: ":9102"}, []string{"--metrics-address and --health-address are both :9102"}},
		{managerSettings{namespaces: []string{"crawlers", ""}}, []string{"--namespace"}},
		{managerSettings{only: []string{"proxies", "nodes"}}, []string{`--only "nodes": must be proxies or addons`}},
		{managerSettings{metricsAddress: "9102"}, []string{"--metrics-address", "9102"}},
	} {
		err := tt.settings.check()
		for _, want := range tt.want {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v gave %v, want it to say %q", tt.settings, err, want)
			}
		}
	}
}

func TestControllerSelection(t *testing.T) {
	for name, test := range map[string]struct {
		settings        managerSettings
		proxies, addons bool
		election        string
	}{
		"by default":                           {managerSettings{}, true, true, "fairlead-starter"},
		"proxies only":                         {managerSettings{only: []string{"proxies"}}, true, false, "fairlead-starter"},
		"add-ons only":                         {managerSettings{only: []string{"addons"}}, false, true, "fairlead-starter-addons"},
		"both by name":                         {managerSettings{only: []string{"addons", "proxies"}}, true, true, "fairlead-starter"},
		"of a namespace":                       {managerSettings{namespaces: []string{"a"}}, true, false, "fairlead-starter-ca978112ca"},
		"of a namespace, with add-ons by name": {managerSettings{namespaces: []string{"a"}, only: []string{"proxies", "addons"}}, true, true, "fairlead-starter-ca978112ca"},
	} {
		t.Run(name, func(t *testing.T) {
			s := test.settings
			if s.managesProxies() != test.proxies || s.managesAddons() != test.addons || s.electionID() != test.election {
				t.Errorf("it manages Proxies: %v, Addons: %v, and elects as %s; want %+v", s.managesProxies(), s.managesAddons(), s.electionID(), test)
			}
		})
	}
}

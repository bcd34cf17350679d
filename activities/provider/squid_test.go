package provider_test

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/squid"
)

func TestOwnUserDataIsUnchanged(t *testing.T) {
	const own = "#cloud-config\n{{.Port}} $HOME"
	if data, err := squid.UserData(provider.Request{UserData: []byte(own)}, squid.Access{}, true); string(data) != own {
		t.Errorf("UserData = %q, %v", data, err)
	}
}

func TestAllowingEveryClientIsAnOpenProxy(t *testing.T) {
	for cidrs, want := range map[string]error{"0.0.0.0/0": provider.ErrPermanent, "127.0.0.0/8 ::/0": provider.ErrPermanent, "127.0.0.0/20": nil} {
		if _, err := squid.UserData(provider.Request{}, squid.Access{AllowedClients: strings.Fields(cidrs)}, true); !errors.Is(err, want) {
			t.Errorf("%s: error = %v, want %v", cidrs, err, want)
		}
	}
}

func TestInstallScriptRetriesTheGuestAgent(t *testing.T) {
	t.Parallel()
	script, err := squid.UserData(provider.Request{}, squid.Access{}, false)
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	// The mirror fails twice. Squid is already in the image.
	const guest = `cd "$0"; mkdir -p dev/virtio-ports usr/sbin; touch dev/virtio-ports/org.qemu.guest_agent.0; cp /bin/sh usr/sbin/squid
sleep() { :; }; systemctl() { echo "$@"; }
apt() { [ "$1" = update ] || [ "$attempt" -gt 2 ] || return 100; [ "$1" = update ] || cp /bin/sh usr/sbin/qemu-ga; }
`
	relocated := strings.NewReplacer(" /etc/", " etc/", " /dev/", " dev/", " /usr/", " usr/", "apt-get", "apt").Replace(string(script))
	out, err := exec.Command("sh", "-c", guest+relocated, root).CombinedOutput()
	_, missing := os.Stat(root + "/usr/sbin/qemu-ga")
	if want := "enable squid\nrestart squid\nstart qemu-guest-agent\n"; err != nil || missing != nil || string(out) != want {
		t.Errorf("the script ended with %v, %v and ran:\n%s", err, missing, out)
	}
}

package probe

import "testing"

func TestDirectChecksSkipLinkLocalAddresses(t *testing.T) {
	for address, refused := range map[string]bool{
		"169.254.7.7:80": true, "[::ffff:169.254.7.7]:80": true, "[fe80::7%eth0]:80": true,
		"127.0.0.1:80": false, "192.0.2.1:443": false,
	} {
		if err := refuseLinkLocal("tcp", address, nil); (err != nil) != refused {
			t.Errorf("%s: got %v, want refused = %t", address, err, refused)
		}
	}
}

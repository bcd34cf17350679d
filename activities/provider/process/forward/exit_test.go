package forward_test

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/provider/process/forward"
)

func candidates(t *testing.T, entry, seed string) []netip.Addr {
	t.Helper()

	ranges, err := forward.ParseExitRanges([]string{entry})
	if err != nil {
		t.Fatal(err)
	}
	return slices.SortedFunc(ranges.Candidates(seed), netip.Addr.Compare)
}

// The expected addresses of CIDRs are those of hosts() in Python's ipaddress module.
func TestRangesHoldOnlyHostAddresses(t *testing.T) {
	for entry, want := range map[string]string{
		"203.0.113.7":                 "203.0.113.7",
		"203.0.113.7/32":              "203.0.113.7",
		"203.0.113.6/31":              "203.0.113.6 203.0.113.7",
		"203.0.113.4/30":              "203.0.113.5 203.0.113.6",
		"203.0.112.255 - 203.0.113.1": "203.0.112.255 203.0.113.0 203.0.113.1",
		"2001:db8::/126":              "2001:db8::1 2001:db8::2 2001:db8::3",
		"2001:db8::/127":              "2001:db8:: 2001:db8::1",
		"2001:db8::f-2001:db8::10":    "2001:db8::f 2001:db8::10",
	} {
		var got []string
		for _, addr := range candidates(t, entry, "seed") {
			got = append(got, addr.String())
		}
		if diff := cmp.Diff(strings.Fields(want), got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", entry, diff)
		}
	}
}

func TestSeedSelectsAPartOfALargeRange(t *testing.T) {
	network := netip.MustParsePrefix("2001:db8:1:2::/64")
	a, b := candidates(t, network.String(), "a"), candidates(t, network.String(), "b")
	if slices.Contains(a, b[0]) || slices.ContainsFunc(slices.Concat(a, b), func(addr netip.Addr) bool { return !network.Contains(addr) }) {
		t.Errorf("candidates start at %s and %s, want distinct parts of %s", a[0], b[0], network)
	}
}

func TestInvalidRangesAreRefused(t *testing.T) {
	for entry, says := range map[string]string{
		"":                        "not an address",
		"shop.example":            "not an address",
		"203.0.113.10-14":         "not an address",
		"203.0.113.9-203.0.113.1": "not an address",
		"203.0.113.9-2001:db8::1": "not an address",
		"203.0.113.10/24":         "write 203.0.113.10 for the address, or 203.0.113.0/24",
		"127.0.0.2":               "cannot reach other networks",
		"0.0.0.0":                 "cannot reach other networks",
		"fe80::/64":               "cannot reach other networks",
		"::/0":                    "cannot reach other networks",
		"::ffff:203.0.113.1":      "cannot reach other networks",
	} {
		if _, err := forward.ParseExitRanges([]string{entry}); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: error = %v, want one that says %q", entry, err, says)
		}
	}
}

// Check dials nothing.
func TestDestinations(t *testing.T) {
	for _, tt := range []struct{ allow, reachable, denied string }{
		{
			"", "203.0.113.77 2001:db8::77 64:ff9b::203.0.113.77",
			"127.0.0.1 0.0.0.0 0.1.2.3 10.0.0.1 172.31.0.1 192.168.0.1 100.100.100.200 169.254.169.254 224.0.0.1 255.255.255.255 " +
				":: ::1 fd00:ec2::254 fe80::1%lo ff02::1 ::ffff:127.0.0.1 ::ffff:10.0.0.1 ::127.0.0.1 64:ff9b::10.0.0.1",
		},
		{"10.213.0.0/16", "10.213.77.1 ::ffff:10.213.77.1", "10.214.0.1"},
		{"0.0.0.0/0 ::/0", "10.213.77.1 fd77::1", "127.0.0.1 169.254.169.254 ::1 fe80::1"},
		{"127.0.0.1", "127.0.0.1", "127.0.0.2"},
	} {
		allowed, err := forward.ParseAllowedDestinations(strings.Fields(tt.allow))
		if err != nil {
			t.Fatal(err)
		}

		for text, want := range map[string]error{tt.reachable: nil, tt.denied: forward.ErrDenied} {
			for addr := range strings.FieldsSeq(text) {
				if err := allowed.Check(netip.MustParseAddr(addr)); !errors.Is(err, want) {
					t.Errorf("allowing %q: Check(%s) = %v, want %v", tt.allow, addr, err, want)
				}
			}
		}
	}
}

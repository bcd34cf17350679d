package provider_test

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/activities/provider/squid"
)

func TestSquidDeniesPrivateNetworksUnlessAllowed(t *testing.T) {
	const metadata = "169.254.169.254 fe80::1 fd00:ec2::254 fd20:ce::254 100.100.100.200 "

	rule := regexp.MustCompile(`dst (\S+)\nhttp_access deny destination`)

	for lists, want := range map[string]struct{ denied, permitted string }{
		"":                                    {"10.0.0.1 100.64.0.1 172.16.0.1 192.168.0.1 fd00::1 34.118.224.10", "198.51.100.1 2001:db8::1"},
		"denyDestinations: []":                {"10.0.0.1", "198.51.100.1"},
		"denyDestinations: [198.51.100.0/24]": {"10.0.0.1 198.51.100.1", "203.0.113.1"},

		"allowDestinations: [10.1.0.0/16, 192.168.0.7]":                    {"10.0.255.255 10.2.0.0 192.168.0.8", "10.1.0.0 10.1.255.255 192.168.0.7"},
		"allowDestinations: [0.0.0.0/0, '::/0']":                           {"", "10.0.0.1 fd00::1 34.118.224.10"},
		"allowDestinations: [10.1.0.0/16], denyDestinations: [10.0.0.0/9]": {"10.1.0.1", ""},
	} {
		conf, err := squid.Config{Access: accessOf(t, lists)}.Render()
		if err != nil {
			t.Fatal(err)
		}

		for address := range strings.FieldsSeq(metadata + want.denied + " " + want.permitted) {
			denied := slices.ContainsFunc(rule.FindAllStringSubmatch(conf, -1), func(match []string) bool {
				return netip.MustParsePrefix(match[1]).Contains(netip.MustParseAddr(address))
			})

			if permitted := slices.Contains(strings.Fields(want.permitted), address); denied == permitted {
				t.Errorf("with {%s}, %s is denied = %t, want %t", lists, address, denied, !permitted)
			}
		}
	}
}

func TestAllowDestinationsRefusesWhatSquidAlwaysDenies(t *testing.T) {
	for _, entry := range []string{"lan", "127.0.0.1", "127.0.0.0/8", "::1", "0.0.0.0", "169.254.169.254/32", "fe80::/64", "fd00:ec2::254"} {
		if err := (squid.Access{AllowDestinations: []string{entry}}).Validate(); err == nil || !strings.HasPrefix(err.Error(), "allowDestinations: ") {
			t.Errorf("%s: error = %v, want a refusal that names the setting", entry, err)
		}
	}
}

func TestAnEditNarrowsIfItRemovesAnAddress(t *testing.T) {
	for _, tt := range []struct {
		before, after   string
		narrows, widens bool
	}{
		{"", "denyDestinations: [198.51.100.0/24]", true, false},
		{"", "denyDestinations: [10.0.0.0/8, 34.118.224.0/20]", false, false},
		{"denyDestinations: [192.0.2.0/24]", "denyDestinations: [192.0.2.128/25, 192.0.2.0/25]", false, false},
		{"denyDestinations: [192.0.2.0/24]", "denyDestinations: [198.51.100.0/24]", true, true},
		{"allowDestinations: [10.1.0.0/16]", "allowDestinations: [10.1.0.1]", true, false},
		{"allowDestinations: [10.1.0.0/16]", "allowDestinations: [10.1.0.0/16], denyDestinations: [10.1.2.0/24]", true, false},
		{"", "allowedClients: [203.0.113.0/24]", true, false},
		{"allowedClients: [203.0.113.0/24]", "allowedClients: [203.0.113.0/25]", true, false},
	} {
		before := accessOf(t, tt.before)
		after := accessOf(t, tt.after)

		got := [3]bool{after.Narrows(before), before.Narrows(after), after.Digest() != before.Digest()}
		if want := [3]bool{tt.narrows, tt.widens, tt.narrows || tt.widens}; got != want {
			t.Errorf("from {%s} to {%s}: narrows, widens and differs = %v, want %v", tt.before, tt.after, got, want)
		}
	}
}

func TestListsOfEarlierReleasesGetAWarning(t *testing.T) {
	const most = "denyDestinations: [100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, 'fc00::/7'"

	for lists, want := range map[string]string{
		"":                                "",
		"denyDestinations: []":            "omits 10.0.0.0/8, 100.64.0.0/10",
		most + "]":                        "omits 10.0.0.0/8: ",
		most + "], allowDestinations: []": "",
		most + ", 10.0.0.0/8]":            "",

		most + ", 10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, 'fc00::/7', 34.118.224.0/20]": "omits 10.0.0.0/8: ",

		most + "], allowDestinations: [192.168.0.7]": "allowDestinations has 192.168.0.7, but denyDestinations overrides it",
	} {
		if got := strings.Join(accessOf(t, lists).Warnings(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("with {%s}, warnings = %q, want %q", lists, got, want)
		}
	}
}

func accessOf(t *testing.T, lists string) (access squid.Access) {
	t.Helper()

	if err := yaml.UnmarshalStrict([]byte("{"+lists+"}"), &access); err != nil {
		t.Fatal(err)
	}

	if err := access.Validate(); err != nil {
		t.Fatal(err)
	}

	return access
}

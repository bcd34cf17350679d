package forward

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"math/big"
	"net"
	"net/netip"
	"strings"
)

// This file, with exit_*.go, manages the machine's own addresses as the exits of proxies: which addresses are
// configured, whether they can be used, and which destinations a proxy may reach from them.

// maxCandidates bounds how many addresses of one range are considered for an instance.
const maxCandidates = 1024

// ExitRanges lists exit addresses, in order of preference.
type ExitRanges []addressRange

type addressRange struct {
	first, last netip.Addr
	// prefix is set if the range was written as a CIDR.
	prefix netip.Prefix
}

// ParseExitRanges parses addresses, CIDRs and ranges of the form FIRST-LAST.
func ParseExitRanges(entries []string) (ExitRanges, error) {
	var ranges ExitRanges
	for _, entry := range entries {
		r, err := parseRange(entry)
		switch {
		case err != nil:
			return nil, err
		case !r.first.IsGlobalUnicast() || !r.last.IsGlobalUnicast() || r.first.Is4In6() || r.first.Zone() != "":
			return nil, fmt.Errorf("%q cannot reach other networks: list the addresses that `ip address` shows with scope global", entry)
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}

func parseRange(entry string) (addressRange, error) {
	if prefix, err := netip.ParsePrefix(entry); err == nil {
		// `ip address` prints a single address like this, and the rest of that network may belong to others.
		if prefix != prefix.Masked() {
			return addressRange{}, fmt.Errorf("%q is ambiguous: write %s for the address, or %s for the whole network", entry, prefix.Addr(), prefix.Masked())
		}
		return hostsOf(prefix), nil
	}
	from, to, isRange := strings.Cut(entry, "-")
	if !isRange {
		to = from
	}
	first, _ := netip.ParseAddr(strings.TrimSpace(from))
	last, _ := netip.ParseAddr(strings.TrimSpace(to))
	if !first.IsValid() || first.BitLen() != last.BitLen() || last.Less(first) {
		return addressRange{}, fmt.Errorf("%q is not an address, a CIDR, or a range such as 203.0.113.10-203.0.113.14", entry)
	}
	return addressRange{first: first, last: last}, nil
}

// hostsOf omits the network and broadcast addresses of IPv4, and the subnet-router anycast address of IPv6. A
// network of one or two addresses has none of them (RFC 3021 and RFC 6164).
func hostsOf(prefix netip.Prefix) addressRange {
	hostBits := prefix.Addr().BitLen() - prefix.Bits()
	span := new(big.Int).Lsh(big.NewInt(1), uint(hostBits)) // #nosec G115 -- not negative
	r := addressRange{prefix.Addr(), add(prefix.Addr(), span.Sub(span, big.NewInt(1))), prefix}
	if hostBits > 1 {
		r.first = r.first.Next()
		if r.last.Is4() {
			r.last = r.last.Prev()
		}
	}
	return r
}

// Candidates yields addresses of each range in turn. The seed selects where they start within a range.
func (rs ExitRanges) Candidates(seed string) iter.Seq[netip.Addr] {
	sum := sha256.Sum256([]byte(seed))
	return func(yield func(netip.Addr) bool) {
		for _, r := range rs {
			size := new(big.Int).Sub(number(r.last), number(r.first))
			size.Add(size, big.NewInt(1))
			start := add(r.first, new(big.Int).Mod(new(big.Int).SetBytes(sum[:]), size))
			for addr, n := start, 0; n == 0 || addr != start && n < maxCandidates; n++ {
				if !yield(addr) {
					return
				}
				addr = r.next(addr)
			}
		}
	}
}

func (r addressRange) next(addr netip.Addr) netip.Addr {
	if addr == r.last {
		return r.first
	}
	return addr.Next()
}

// Verify returns an error, with the command that fixes it, unless the machine receives the packets for addr. A
// successful bind would not show that: with ip_nonlocal_bind, any address can be bound.
func (rs ExitRanges) Verify(addr netip.Addr) error {
	local, link, err := lookUpRoute(addr)
	if local || err != nil {
		return err
	}
	device := "INTERFACE"
	if found, err := net.InterfaceByIndex(link); err == nil {
		device = found.Name
	}
	command := fmt.Sprintf("ip address add %s dev %s", netip.PrefixFrom(addr, addr.BitLen()), device)
	for _, r := range rs {
		// An IPv4 network is not offered this route, because it often includes the machine's router.
		if addr.Is6() && r.prefix.Contains(addr) {
			command = fmt.Sprintf("ip route add local %s dev lo", r.prefix)
		}
	}
	return fmt.Errorf("exit address %s is not configured on this machine: if it is yours, run `%s` as root; otherwise correct process.exits", addr, command)
}

func number(addr netip.Addr) *big.Int { return new(big.Int).SetBytes(addr.AsSlice()) }

func add(addr netip.Addr, offset *big.Int) netip.Addr {
	sum, _ := netip.AddrFromSlice(new(big.Int).Add(number(addr), offset).FillBytes(addr.AsSlice()))
	return sum
}

package slots

import "time"

// unroutableFor is how long a host is assumed to have no address of an IP version.
const unroutableFor = 5 * time.Minute

// missingVersion is an IP version in which a host has no address.
type missingVersion struct {
	version string
	until   time.Time
}

// Unroutable records that the proxy of s has an exit of one IP version, in which r.Host has no address. It returns the
// UIDs of r's proxies that are known to have such an exit. They become a last resort for that host, and for no other.
func (b *Broker) Unroutable(r Request, s *Slot, version string) (uids []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s.proxy.exitVersion = version
	until := b.clock.Now().Add(unroutableFor)
	b.fleet.unroutable.Set(r.Host, missingVersion{version, until})
	b.fleet.avoid(s.proxy, r.Host, until)
	for _, p := range b.fleet.ring(r.Selection) {
		if p.exitVersion == version {
			uids = append(uids, p.UID)
		}
	}
	return uids
}

// cannotRoute reports whether host recently had no address of the IP version of p's exit.
func (f *fleet) cannotRoute(p *proxy, host string, now time.Time) bool {
	if p.exitVersion == "" {
		return false
	}
	missing, _ := f.unroutable.Get(host)
	return missing.version == p.exitVersion && now.Before(missing.until)
}

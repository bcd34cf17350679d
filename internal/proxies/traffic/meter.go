package traffic

import "sync"

// Limits on what a Meter tracks between two calls of Take. Traffic beyond them is still counted for its proxy, but
// is not attributed to a host.
const (
	// meterHosts is the limit on distinct hosts. An event that reports a ban or a rate-limited request may add its
	// host beyond this limit.
	meterHosts   = 2000
	meterSamples = 20_000
)

// Meter sums traffic events by proxy, host and token, until Take returns and resets the sums. Its zero value is ready,
// and safe for concurrent use.
type Meter struct {
	mu       sync.Mutex
	samples  []Sample
	index    map[sampleKey]int
	hosts    map[string]struct{}
	refusals map[meteredRefusal]*Refused

	failures       []FailedRequest
	failuresOfKind map[failureKind]int
}

type sampleKey struct {
	Key
	token, run string
}

// Add counts an event.
func (m *Meter) Add(e *Event) {
	m.mu.Lock()
	defer m.mu.Unlock()

	i, ok := m.index[sampleKey{e.Key, e.Token, e.Run}]
	if !ok {
		i = m.admit(e)
	}
	m.samples[i].Add(e)
}

// Take returns the sums since the previous call.
func (m *Meter) Take() []Sample {
	m.mu.Lock()
	defer m.mu.Unlock()
	samples := m.samples
	m.samples = make([]Sample, 0, len(samples))
	clear(m.index)
	clear(m.hosts)
	return samples
}

// admit returns the index of the sample for an event whose key is new.
func (m *Meter) admit(e *Event) int {
	if m.index == nil {
		m.index, m.hosts = map[sampleKey]int{}, map[string]struct{}{}
	}
	key := sampleKey{e.Key, e.Token, e.Run}
	_, known := m.hosts[key.Host]
	if len(m.samples) < meterSamples && (known || len(m.hosts) < meterHosts || e.Result == Banned || e.Result == RateLimited) {
		m.hosts[key.Host] = struct{}{}
	} else {
		key.Host = ""
		if len(m.samples) >= meterSamples {
			key.run = ""
		}

		if i, ok := m.index[key]; ok {
			return i
		}
	}
	m.index[key] = len(m.samples)
	m.samples = append(m.samples, Sample{Key: key.Key, Token: key.token, Run: key.run})
	return len(m.samples) - 1
}

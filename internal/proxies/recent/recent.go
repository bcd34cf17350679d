// Package recent provides a bounded map that drops the entries that were not used recently.
package recent

// Map retains between Limit and twice Limit of its most recently used entries. Unlike a linked
// LRU list it allocates nothing per entry. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	Limit int

	young, old map[K]V
}

// Get returns the value of key, and counts that as a use.
func (m *Map[K, V]) Get(key K) (V, bool) {
	v, ok := m.young[key]
	if !ok {
		if v, ok = m.old[key]; ok {
			m.Set(key, v)
		}
	}
	return v, ok
}

// Set stores a value.
func (m *Map[K, V]) Set(key K, v V) {
	if m.young == nil || len(m.young) >= m.Limit {
		m.old, m.young = m.young, map[K]V{}
	}
	m.young[key] = v
}

// Clear drops all entries.
func (m *Map[K, V]) Clear() { m.young, m.old = nil, nil }

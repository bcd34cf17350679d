// Package recent provides a bounded map that drops the entries that were not used recently.
package recent

import "maps"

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

// Peek is like Get, but does not count as a use.
func (m *Map[K, V]) Peek(key K) V {
	if v, ok := m.young[key]; ok {
		return v
	}

	return m.old[key]
}

// Set stores a value.
func (m *Map[K, V]) Set(key K, v V) {
	if m.young == nil || len(m.young) >= m.Limit {
		m.old, m.young = m.young, map[K]V{}
	}
	m.young[key] = v
}

// DeleteFunc drops the entries for which del returns true.
func (m *Map[K, V]) DeleteFunc(del func(K) bool) {
	for _, generation := range []map[K]V{m.young, m.old} {
		maps.DeleteFunc(generation, func(key K, _ V) bool { return del(key) })
	}
}

// Clear drops all entries.
func (m *Map[K, V]) Clear() { m.young, m.old = nil, nil }

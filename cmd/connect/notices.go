package connect

import (
	"maps"
	"slices"
	"sync"
)

// maxNotices bounds the subjects of each kind that get a notice.
const maxNotices = 100

// kind is a kind of notice.
type kind string

const (
	kindDirect  kind = "went directly"
	kindRefused kind = "could not be reached"
	kindOpaque  kind = "are not intercepted"
)

// notices prints one warning for each subject. It is safe for concurrent use.
type notices struct {
	warn func(string)

	mu   sync.Mutex
	seen map[kind]map[string]bool
}

// once prints message, unless its subject has had one of this kind.
func (n *notices) once(k kind, subject, message string) {
	n.mu.Lock()
	defer n.mu.Unlock()

	if n.seen == nil {
		n.seen = map[kind]map[string]bool{kindDirect: {}, kindRefused: {}, kindOpaque: {}}
	}

	seen := n.seen[k]
	if seen[subject] || len(seen) == maxNotices {
		return
	}

	seen[subject] = true

	if len(seen) == maxNotices {
		message += "; others that " + string(k) + " will not be named"
	}

	n.warn(message)
}

// subjects returns the sorted subjects of a kind.
func (n *notices) subjects(k kind) []string {
	n.mu.Lock()
	defer n.mu.Unlock()

	return slices.Sorted(maps.Keys(n.seen[k]))
}
